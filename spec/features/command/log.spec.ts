import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect } from 'chai';
import { PATIENT_MS, until } from '../../support/until';
import { bundle } from '../../support/typescript';

describe('The log of the redlock command', function () {
  this.timeout(300_000);
  let child: ChildProcessWithoutNullStreams;
  // After a failure, the child would wait for its input forever, and keep the run from ending.
  afterEach(() => child.kill());

  it('queues lines without blocking while nobody reads stderr, and counts those that it drops', async () => {
    child = spawn(process.execPath, [bundle(join(__dirname, 'logLines.ts'))], { stdio: 'pipe' });
    child.stderr.pause();
    // This output proves that the event loop is not blocked.
    expect(String((await once(child.stdout, 'data'))[0])).to.equal('queued\n');
    let text = '';
    child.stderr
      .setEncoding('utf8')
      .on('data', (more: string) => (text += more))
      .resume();
    const count = /^redlock: 50 \D+\n/gm;
    await until(() => text.match(count) !== null, 'the count of dropped lines is written', PATIENT_MS);
    child.stdin.write('go\n');
    await once(child, 'close');
    const lines = text.trimEnd().split('\n').slice(1);
    expect(text.match(count)).to.have.lengthOf(1);
    expect(lines).to.have.lengthOf(102);
    expect(lines.at(-1)).to.equal('redlock: the last line');
  });
});
