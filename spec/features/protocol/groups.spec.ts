/** Compares a group of random calls with the same calls one by one, on a real server. */
import { expect } from 'chai';
import type { RunScript } from '../../../lib/protocol/Script';
import { Random } from '../../support/Random';
import { SEED } from '../../support/seed';
import { argumentsOf, groupCall, type ScriptCall } from './calls';
import { ADMITTED, guard, PROOF } from './fixtures/guard';
import { DATA, OURS, PREVIOUS, SHORTER, text, THEIRS } from './fixtures/locks';
import { acquire, by, release } from './fixtures/requests';
import { DEPARTED, FIRST, LATER, reservedFor, SECOND, US, waiting } from './fixtures/waiters';
import type { Keys } from './Row';
import { TableServer } from './TableServer';

const CASE_COUNT = 150;
const KEYS = ['a', 'a', 'b', 'c', 'denied'];
const TOKENS = [OURS, THEIRS, PREVIOUS];
const WAITERS = [DEPARTED, FIRST, SECOND, US, LATER];

function randomKeys(random: Random): Keys {
  const holderOf = (key: string): Keys =>
    random.pick([{}, {}, { [key]: DATA }, { [key]: text(random.pick(TOKENS), SHORTER) }, reservedFor(US, key)]);
  const queueOf = (key: string): Keys => (random.chance(0.5) ? {} : waiting(random.sample(WAITERS, 2), key));
  return Object.assign(guard(ADMITTED), ...KEYS.flatMap((key) => [holderOf(key), queueOf(key)])) as Keys;
}

/** Each function draws the shape that the calls of one group share, and returns a generator of those calls. */
const SHAPES = {
  acquireMutex(random: Random): () => ScriptCall {
    const [isWaiting, isNew, isFenced] = [random.chance(0.7), random.chance(0.5), random.chance(0.3)];
    return () =>
      acquire({
        keys: [random.pick(KEYS)],
        token: random.pick(TOKENS),
        fencingToken: isFenced ? random.integer(1, 5) : null,
        ...(isWaiting && by(random.pick(WAITERS), { isNew })),
      });
  },
  release(random: Random): () => ScriptCall {
    const [isWaiting, isAdopted] = [random.chance(0.7), random.chance(0.3)];
    const queueAction = random.pick(['dequeue', 'requeue'] as const);
    return () =>
      release({
        keys: [random.pick(KEYS)],
        token: random.pick(TOKENS),
        previousTokens: isAdopted ? [random.pick(TOKENS)] : [],
        ...(isWaiting && { ...by(random.pick(WAITERS)), queueAction }),
      });
  },
};

async function runOneByOne(run: RunScript, calls: readonly ScriptCall[]): Promise<readonly unknown[]> {
  const replies: unknown[] = [];
  for (const call of calls) {
    const reply = run(call.script, call.keys, argumentsOf({ ...call, proof: PROOF }));
    replies.push(await reply.catch((error: Error) => error.cause ?? error));
  }
  return replies;
}

describe('A group has the replies, effects and notifications of its calls one by one', () => {
  let server: TableServer;
  before(async () => {
    server = await TableServer.start();
  });
  after(() => server.stop());

  for (const name of ['acquireMutex', 'release'] as const) {
    it(`in ${name}.lua`, async () => {
      for (let index = 0; index < CASE_COUNT; index += 1) {
        const random = new Random(SEED, name, index);
        const situation = { before: randomKeys(random), acl: 'resetkeys ~redlock:* ~?' };
        const nextCall = SHAPES[name](random);
        const [first, others] = [nextCall(), Array.from({ length: random.integer(1, 7) }, nextCall)];

        const singly = await server.run(name, { ...situation, call: (run) => runOneByOne(run, [first, ...others]) });
        const grouped = await server.run(name, { ...situation, call: groupCall(PROOF, first, ...others) });

        expect(grouped, `case ${index}`).to.eql(singly);
      }
    });
  }
});
