/** What production sees and loopback hides: the rate with a round trip of 0.5 ms, and the cost of the first lock. */
import { once } from 'node:events';
import { join } from 'node:path';
import { MasterConnection } from '../spec/support/MasterConnection';
import { startMasters } from '../spec/support/masters';
import { forkTypescript } from '../spec/support/typescript';
import { facade, redlockAlone } from './contenders';
import { DelayedNetwork, nextMessage, type Traffic } from './DelayedNetwork';
import { type Endpoint, endpointsOf } from './Endpoint';
import { type Figures, inFlight, interleaved, median, sequential } from './measure';
import type { Side } from './messages';

const LANES = 64;
const BASELINE: Side = 'redlock alone';
const SIDES: readonly { readonly name: Side }[] = [{ name: 'this library' }, { name: BASELINE }];

/** A typical round trip within one data center. */
const DELAY_MS = 0.5;
/** With this delay, all requests of one step are written before the first reply arrives, so the steps can be counted. */
const COUNTING_DELAY_MS = 30;
const COUNTING_ROUNDS = 5;

export async function benchNetwork(rounds: number): Promise<void> {
  console.log(`\nOver a network: medians of up to ${rounds} interleaved rounds, and of their ratios.`);
  for (const size of [1, 3]) {
    console.log(`\n${(size === 1 ? '1 master' : `${size} masters`).padEnd(60)}this library  redlock alone   ratio`);
    await withMasters(size, (masters) => benchRates(masters, 'on loopback', rounds));
    await overNetwork(size, DELAY_MS, async ({ endpoints }) => {
      await benchRates(endpoints, `with ${DELAY_MS} ms added`, rounds);
      await benchFirstLock(endpoints, Math.ceil(rounds / 4));
    });
    await overNetwork(size, COUNTING_DELAY_MS, countFirstLock);
  }
}

/** Each network gets new masters. Under other addresses, the same servers would belong to several memberships. */
async function withMasters(size: number, measure: (masters: readonly Endpoint[]) => Promise<void>): Promise<void> {
  const masters = await startMasters(size);
  try {
    await measure(masters);
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}

function overNetwork(
  size: number,
  delayMs: number,
  measure: (network: DelayedNetwork) => Promise<void>,
): Promise<void> {
  return withMasters(size, async (masters) => {
    const network = await DelayedNetwork.start(masters, delayMs);
    try {
      await measure(network);
    } finally {
      await network.stop();
    }
  });
}

async function benchRates(masters: readonly Endpoint[], title: string, rounds: number): Promise<void> {
  console.log(`  ${title}, where a PING takes ${(await pingMs(masters)).toFixed(2)} ms`);
  const contenders = await Promise.all([facade(masters), redlockAlone(masters)]);
  try {
    const many = await interleaved(contenders, rounds, BASELINE, (contender) => inFlight(contender, 1000, LANES));
    print(`${LANES} in flight, pairs per second`, many);
    const oneAtATime = await interleaved(contenders, rounds, BASELINE, (contender) => sequential(contender, 25));
    print('one at a time, µs per pair', oneAtATime);
  } finally {
    await Promise.all(contenders.map((contender) => contender.close()));
  }
}

/** The delay is never shorter than intended, but timers and the proxy make it somewhat longer. */
async function pingMs(masters: readonly Endpoint[]): Promise<number> {
  const connection = await MasterConnection.open(endpointsOf(masters)[0] as Endpoint);
  const times: number[] = [];
  while (times.length < 200) {
    const startedMs = performance.now();
    await connection.call('PING');
    times.push(performance.now() - startedMs);
  }
  connection.close();
  return median(times);
}

async function benchFirstLock(masters: readonly Endpoint[], rounds: number): Promise<void> {
  const times = await interleaved(SIDES, rounds, BASELINE, ({ name }) => firstLockMs(name, masters), 1);
  print('first lock of a process, with loading, ms', times);
}

async function countFirstLock(network: DelayedNetwork): Promise<void> {
  // Give the masters the scripts of both libraries.
  for (const { name } of SIDES) await firstLockMs(name, network.endpoints);
  await network.takeTraffic();

  const traffic: Record<Side, Traffic[]> = { 'this library': [], 'redlock alone': [] };
  for (let round = 0; round < COUNTING_ROUNDS; round += 1) {
    for (const { name } of SIDES) {
      await firstLockMs(name, network.endpoints);
      traffic[name].push(await network.takeTraffic());
    }
  }
  const figuresOf = (
    field: keyof Traffic,
    pick: (...values: number[]) => number,
  ): readonly Pick<Figures, 'value' | 'ratio'>[] => {
    const valueOf = (side: Side): number => pick(...traffic[side].map((sent) => sent[field]));
    return SIDES.map(({ name }) => ({ value: valueOf(name), ratio: valueOf(name) / valueOf(BASELINE) }));
  };
  // With several masters, this library first writes a heartbeat if one is due.
  console.log(`  the first lock of ${COUNTING_ROUNDS} processes, on masters that have the scripts`);
  print('fewest round trips after the TCP handshake', figuresOf('roundTrips', Math.min));
  print('most round trips', figuresOf('roundTrips', Math.max));
  print('most bytes sent to one master', figuresOf('bytes', Math.max));
}

async function firstLockMs(side: Side, masters: readonly Endpoint[]): Promise<number> {
  const child = forkTypescript(join(__dirname, 'firstLockProcess.ts'), [JSON.stringify([side, masters])]);
  const [ms] = await Promise.all([nextMessage<number>(child), once(child, 'exit')]);
  return ms;
}

function print(title: string, figures: readonly Pick<Figures, 'value' | 'ratio'>[]): void {
  const values = figures.map(({ value }) => value.toFixed(0).padStart(15)).join('');
  console.log(`    ${title.padEnd(53)}${values}${figures[0]?.ratio.toFixed(2).padStart(8)}`);
}
