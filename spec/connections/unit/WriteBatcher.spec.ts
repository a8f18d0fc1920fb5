import { setImmediate as nextTick } from 'node:timers/promises';
import { expect } from 'chai';
import { useFakeTimers } from 'sinon';
import { WriteBatcher } from '../../../lib/master/connection/WriteBatcher';

describe('WriteBatcher', () => {
  let written: string[];
  let socket: { destroyed: boolean; write(text: string): unknown };
  let batcher: WriteBatcher;
  let hasSingleMaster: boolean;

  beforeEach(() => {
    written = [];
    hasSingleMaster = true;
    socket = { destroyed: false, write: (text) => written.push(text) };
    batcher = new WriteBatcher(() => {});
  });

  function send(...commands: readonly string[]): void {
    batcher.start(socket);
    for (const command of commands) {
      batcher.write(command);
      batcher.writePartIfFull(hasSingleMaster);
    }
  }

  it('writes the commands of one tick together, and records whether there were several', async () => {
    const writeBatch = async (...commands: readonly string[]): Promise<boolean> => {
      send(...commands);
      await nextTick();
      return batcher.lastBatchHadSeveral;
    };

    expect([await writeBatch('a', 'b'), await writeBatch('c'), await writeBatch('d', 'e', 'f')]).to.eql([
      true,
      false,
      true,
    ]);
    expect(written).to.eql(['ab', 'c', 'def']);
  });

  it('writes the first parts of a large batch before the tick ends, so that the server can start on them', async () => {
    const commands = Array.from({ length: 100 }, (_, index) => `${index} `);
    send(...commands);
    expect(written.length).to.be.within(2, 20);

    await nextTick();
    expect(written.join('')).to.equal(commands.join(''));
  });

  it('uses larger parts if the lock has several masters', async () => {
    hasSingleMaster = false;
    send(...'a'.repeat(20));
    expect(written).to.eql([]);

    send(...'b'.repeat(20));
    expect(written).to.have.length(1);
    await nextTick();
    expect(written.join('')).to.equal('a'.repeat(20) + 'b'.repeat(20));
  });

  it('writes a batch that was left open under fake timers, and then keeps working', async () => {
    const clock = useFakeTimers();
    send('a');
    clock.restore();
    send('b');
    await nextTick();

    expect(written).to.eql(['a', 'b']);
  });
});
