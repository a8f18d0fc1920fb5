import { expect } from 'chai';
import * as fc from 'fast-check';
import { withHeartbeat } from '../../../lib/admission/heartbeat';
import { startIncarnation } from '../../../lib/admission/incarnationRules';
import { createMembership } from '../../../lib/admission/membership';
import { parseServerInfo } from '../../../lib/protocol/ServerInfo';
import { decodeGuardState, encodeGuardState } from '../../../lib/protocol/guardRecord';
import { membershipField } from '../../../lib/protocol/guardScripts';
import { buildHeartbeat } from '../../support/guardStates';

const RUNS = { seed: 20261222, numRuns: 500 } as const;

// Generators for the stored JSON. They use the frozen field names on purpose.

const milliseconds = fc.nat({ max: 2 ** 40 });
const strings = fc.array(fc.string(), { maxLength: 4 });
const timestampFields = { machine: fc.constant(''), uptimeMs: milliseconds, wallMs: milliseconds };
const storedAge = fc.record({ ms: milliseconds, ...timestampFields });
const storedReceipt = fc.record({ sign: milliseconds, atMs: milliseconds });
const membershipId = fc.string({ unit: fc.constantFrom(...'0123456789abcdef'), minLength: 12, maxLength: 12 });

const storedEntry = fc.record({
  size: fc.integer({ min: 2, max: 9 }),
  guardMs: milliseconds,
  state: fc.constantFrom('known', 'former', 'asked'),
  beside: fc.constant([]),
  isPart: fc.boolean(),
  since: fc.constant({ ms: 0, machine: '', uptimeMs: 0, wallMs: 0 }),
  used: fc.record(timestampFields),
  isOver: fc.constant(false),
  replicated: fc.dictionary(fc.constantFrom('a:1', 'b:1'), fc.string(), { noNullPrototype: true }),
  masters: strings,
  firstUsers: strings,
  copied: fc.string(),
  uses: storedAge,
  seen: storedReceipt,
});

const STATE_FIELDS = {
  life: fc.string(),
  run: fc.string(),
  promotedFrom: fc.string(),
  addresses: fc.constant([]),
  hadReplicas: fc.boolean(),
  began: fc.constantFrom('blank', 'lost', 'successor'),
  together: fc.constant([]),
  lasted: storedAge,
  lists: fc.dictionary(membershipId, storedEntry, { maxKeys: 3, noNullPrototype: true }),
  beganMs: milliseconds,
};
const storedState = fc.record(STATE_FIELDS);

describe('The guard state codec', () => {
  it('writes back what it has read', async () => {
    await fc.assert(
      fc.property(storedState, (stored) => {
        const decoded = decodeGuardState(JSON.stringify(stored)) ?? expect.fail('the state was rejected');
        expect(JSON.parse(encodeGuardState(decoded))).to.deep.equal(stored);
      }),
      RUNS,
    );
  });

  it('returns null for text that is not a guard state', async () => {
    for (const text of ['', 'null', '7', '[]', '{}', '"life"', '{"life":']) {
      expect(decodeGuardState(text), text).to.equal(null);
    }
    await fc.assert(
      fc.property(fc.oneof(fc.string(), fc.json()), (text) => void expect(decodeGuardState(text)).to.equal(null)),
      RUNS,
    );
  });

  it('returns null or a usable state if one field is damaged, so that the master can always be admitted again', async () => {
    const server = parseServerInfo('run_id:next\r\n', 1, 'laddr=a:1');
    const field = fc.constantFrom(...Object.keys(STATE_FIELDS));
    await fc.assert(
      fc.property(storedState, field, fc.jsonValue({ maxDepth: 1 }), (stored, name, value) => {
        const state = decodeGuardState(JSON.stringify({ ...stored, [name]: value }));
        if (state === null) return;
        // None of these updates may throw.
        withHeartbeat(state, buildHeartbeat(), { status: 'admitted' });
        const promoted = startIncarnation({ ...state, hadReplicas: true }, { ...server, promotedFrom: 'old' });
        startIncarnation(promoted, server);
        startIncarnation(state, server);
        expect(state.incarnationAge.ageMs, 'the age of the incarnation').to.be.finite;
      }),
      RUNS,
    );
  });
});

describe("A membership's field in the guard record", () => {
  it('has the length that the scripts expect, and cannot be mistaken for a field of format 1', () => {
    const { id, prefixScopedId } = createMembership([{ address: 'a:1', db: 0 }], 'app:', 60_000);
    for (const entryId of [id, prefixScopedId]) expect(membershipField(entryId)).to.match(/^@[0-9a-f]{12}$/);
  });
});
