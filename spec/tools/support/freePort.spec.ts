import { expect } from 'chai';
import { execFileSync } from 'node:child_process';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { freePort } from '../../support/freePort';

describe('freePort', () => {
  it('returns a free port below the range for outgoing connections', async () => {
    const port = await freePort();
    expect(port).to.be.within(10_000, 32_000);
    const server = createServer().listen(port, '127.0.0.1');
    await new Promise((resolve, reject) => server.once('listening', resolve).once('error', reject));
    server.close();
  });

  it('skips a port that is in use', async () => {
    const server = createServer().listen((await freePort()) + 1, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve).once('error', resolve));
    const { port } = server.address() as AddressInfo;
    expect(await freePort()).to.equal(port + 1);
    server.close();
  });

  it('returns each port once', async () => {
    const ports = new Set<number>();
    for (let count = 0; count < 200; count += 1) ports.add(await freePort());
    expect(ports.size).to.equal(200);
  });

  it('returns different ports to the workers of a run', () => {
    const portsOf = (worker: number): readonly number[] => {
      const script = `
        const { freePort } = require(${JSON.stringify(join(__dirname, '../../support/freePort.ts'))});
        void (async () => { for (let count = 0; count < 20; count += 1) console.log(await freePort()); })();
      `;
      const env = { ...process.env, MOCHA_WORKER_ID: String(worker) };
      return execFileSync(process.execPath, ['--require', 'tsx/cjs', '-e', script], { env, encoding: 'utf8' })
        .trim()
        .split('\n')
        .map(Number);
    };
    // The workers' ranges do not overlap, even if a worker wraps around to its first port.
    const lists = [0, 1, 2].map((worker) => portsOf(worker));
    const limits = lists.flatMap((ports) => [Math.min(...ports), Math.max(...ports)]);
    expect(limits).to.deep.equal([...limits].sort((a, b) => a - b));
  });
});
