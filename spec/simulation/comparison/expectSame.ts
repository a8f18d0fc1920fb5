import { expect } from 'chai';

/** Asserts that two servers gave the same value, apart from small differences between times. */
export function expectSame(real: unknown, simulated: unknown, what: string): void {
  expect(isSame(real, simulated), `${textOf(simulated)}, and not ${textOf(real)}, for ${what}`).to.equal(true);
}

/**
 * How far two times may differ and still count as equal. The simulated server gets the time that the real one had just
 * before the command. A busy machine may suspend the real server in between, but not for this long.
 */
export const TOLERANCE_S = 20;

/** A number in a reply is recognized as a time, and its unit is inferred, from its magnitude. */
const UNITS = [
  { min: 1e15, perSecond: 1_000_000 },
  { min: 1e12, perSecond: 1000 },
  { min: 1e9, perSecond: 1 },
  // A TTL in ms.
  { min: 50_000, perSecond: 1000 },
];

/** The keepalive of a list has a TTL and a time. */
const LIST_KEEPALIVE = /^(\d+)\.(\d{16})$/;

function isSame(real: unknown, simulated: unknown): boolean {
  if (real instanceof Error && simulated instanceof Error) return isSameError(real.message, simulated.message);
  if (Array.isArray(real) && Array.isArray(simulated)) {
    return real.length === simulated.length && real.every((element, index) => isSame(element, simulated[index]));
  }
  if (typeof real === 'string' && typeof simulated === 'string') return isSameText(real, simulated);
  if (typeof real === 'number' && typeof simulated === 'number') {
    return real === simulated || isSameTime(real, simulated);
  }
  if (typeof real === 'object' && typeof simulated === 'object' && real !== null && simulated !== null) {
    return isSame(Object.entries(real).sort(byName), Object.entries(simulated).sort(byName));
  }
  return real === simulated;
}

function isSameText(real: string, simulated: string): boolean {
  const haveSeveralTokens = real.includes('@') && simulated.includes('@');
  if (haveSeveralTokens) return isSame(real.split(/[@,]/), simulated.split(/[@,]/));
  if (real === simulated) return true;
  const [realAge, simulatedAge] = [real, simulated].map((text) => LIST_KEEPALIVE.exec(text)?.slice(1));
  if (realAge && simulatedAge) return isSame(realAge, simulatedAge);
  if (/^[A-Z]+ /.test(real)) return isSameError(real, simulated);
  const areNumbers = [real, simulated].every((text) => /^\d{10,}$/.test(text));
  return areNumbers && isSameTime(Number(real), Number(simulated));
}

/** Compares only the error codes. The rest of a message differs between Redis releases. */
function isSameError(real: string, simulated: string): boolean {
  const codeOf = (message: string): string | undefined => /^\w*/.exec(message)?.[0];
  return codeOf(real) === codeOf(simulated);
}

function isSameTime(real: number, simulated: number): boolean {
  const unit = UNITS.find(({ min }) => Math.min(real, simulated) >= min);
  return unit !== undefined && Math.abs(real - simulated) <= TOLERANCE_S * unit.perSecond;
}

function byName([left]: readonly [string, unknown], [right]: readonly [string, unknown]): number {
  return left < right ? -1 : 1;
}

function textOf(value: unknown): string {
  return value instanceof Error ? value.message : JSON.stringify(value);
}
