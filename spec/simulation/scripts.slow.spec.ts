/**
 * Checks that the simulation can be trusted, by sending the same random scripts and commands to the simulated Redis
 * server and to a real one.
 */
import { expect } from 'chai';
import * as fc from 'fast-check';
import { channelName } from '../../lib/protocol/waitQueue';
import { MasterConnection } from '../support/MasterConnection';
import { RedisServer } from '../support/RedisServer';
import { TOLERANCE_S } from './comparison/expectSame';
import { microsOf, RealServer } from './comparison/RealServer';
import { SCRIPTS } from './comparison/scriptCalls';
import { sequences } from './comparison/sequences';
import { ServerPair } from './comparison/ServerPair';
import { SimulatedCounterpart } from './comparison/SimulatedCounterpart';
import { PREPARE_KEYS, singleCommands } from './comparison/singleCommands';
import type { Operation, Word } from './comparison/Operation';
import { SUBSCRIBED_WAITERS } from './comparison/values';
import { UnsupportedError } from './lua/errors';

const SEED = 1;
const SEQUENCES = 100;
const SINGLE_COMMANDS = 500;

describe('The simulated Redis server', () => {
  let server: RedisServer;
  let real: RealServer;
  let subscriber: MasterConnection;

  before(async () => {
    server = await RedisServer.start();
    const { host, port } = server;
    real = new RealServer(await MasterConnection.open({ host, port }));
    subscriber = await MasterConnection.open({ host, port });
    for (const waiter of SUBSCRIBED_WAITERS) await subscriber.call('SUBSCRIBE', channelName(waiter));
  });

  after(async () => {
    real.close();
    subscriber.close();
    await server.stop();
  });

  it('gives the same replies to all scripts of the library as a real server', async () => {
    const compare = async (operations: readonly Operation[]): Promise<void> => {
      const pair = new ServerPair(real, SCRIPTS);
      try {
        await real.clear();
        for (const operation of operations) await pair.run(operation);
        await pair.compareContents();
      } finally {
        await real.rejectWrites(null);
      }
    };
    await fc.assert(fc.property(sequences, compare), { seed: SEED, numRuns: SEQUENCES });
  });

  it('gives the same replies to single commands as a real server', async () => {
    let compared = 0;
    const compare = async (words: readonly Word[]): Promise<void> => {
      await real.clear();
      const pair = new ServerPair(real);
      await pair.runScript(PREPARE_KEYS, [], []);
      try {
        await pair.runCommand(words);
      } catch (error) {
        if (error instanceof UnsupportedError) return;
        throw error;
      }
      compared += 1;
      await pair.compareContents();
    };
    await fc.assert(fc.property(singleCommands, compare), { seed: SEED, numRuns: SINGLE_COMMANDS });
    // The simulation may lack commands that the library does not use, but the test must not skip too many.
    expect(compared).to.be.above(0.8 * SINGLE_COMMANDS);
  });

  it('replies to TIME in the same format as a real server', async () => {
    const words = ['EVAL', "return redis.call('time')", 0];
    const { nowMs, reply } = await real.run(words);
    const simulated = new SimulatedCounterpart().run(words, nowMs) as [string, string];

    expect(simulated).to.satisfy((parts: string[]) => parts.every((part) => /^(0|[1-9]\d*)$/.test(part)));
    expect(microsOf(simulated)).to.be.closeTo(microsOf(reply as [string, string]), TOLERANCE_S * 1_000_000);
    expect(microsOf(simulated)).to.be.closeTo(nowMs * 1000, 2);
  });
});
