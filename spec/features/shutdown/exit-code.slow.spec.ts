/** How a shutdown tells a script that it cuts off from a service. These programs lack the postlude, which passes `stop`. */
import { expect } from 'chai';
import { useServices } from '../../repository/manual/Services';
import { freePort } from '../../support/freePort';
import { useMasters, useProxies } from '../../support/locks';
import { PRELUDE } from './programParts';

const CALL = 'const stopping = shutDownOnSignal(lock);';

/** Each program, and its exit code after SIGTERM. */
const PROGRAMS: readonly (readonly [string, number, string])[] = [
  ['a script whose lock is open', 143, CALL],
  ['a script that closes its lock only in cleanUp', 143, 'shutDownOnSignal(lock, { cleanUp: () => lock.close() });'],
  ['a script that passes null as stop', 143, 'shutDownOnSignal(lock, { stop: null });'],
  [
    'a script that has closed only one of two locks',
    143,
    `${CALL} const b = newLock(); shutDownOnSignal(b); await b.close();`,
  ],
  [
    'a script that has configured its open lock again',
    143,
    `const b = new RedisLock('memory://b'); shutDownOnSignal(b); await b.open();
    b.configure({ options: { retries: 5 } });`,
  ],
  ['a script that has not used its lock yet', 143, 'shutDownOnSignal(newLock());'],
  ['a script that has closed a lock without using it', 0, 'const b = newLock(); shutDownOnSignal(b); await b.close();'],
  ['a service that has not used its lock yet', 0, 'shutDownOnSignal(newLock(), { stop: [] });'],
  ['a script that has closed its lock', 0, `${CALL} await lock.close();`],
  ['a script that has set the code 0', 0, `${CALL} process.exitCode = 0;`],
  ['a script that sets its code in cleanUp', 3, 'shutDownOnSignal(lock, { cleanUp: () => (process.exitCode = 3) });'],
  ['a script whose cleanUp fails', 1, 'shutDownOnSignal(lock, { cleanUp: () => Promise.reject(new Error()) });'],
  ['a program that passes a lock without masters, as for a Redlock', 0, 'shutDownOnSignal(new RedisLock());'],
  ['a service with an empty stop in one of its calls', 0, `shutDownOnSignal(lock, { stop: [] }); ${CALL}`],
  ['a service that has read the signal', 0, `${CALL} console.log(stopping.aborted);`],
  [
    'a service that reads it only after it has fired',
    0,
    `${CALL} process.on('SIGTERM', () => console.log(stopping.aborted));`,
  ],
  ['a service that listens to it', 0, `${CALL} stopping.addEventListener('abort', () => {});`],
  ['a service that combines it with another', 0, `${CALL} AbortSignal.any([stopping, new AbortController().signal]);`],
  [
    'a service whose campaign began before the call',
    0,
    `await new Promise((lead) => campaign(lock.mutex(KEY), lead)); ${CALL}`,
  ],
  [
    'a cluster, whose primary would report a failed worker',
    0,
    `${CALL}
    if (cluster.isPrimary) await once(cluster.fork(), 'message');
    else await new Promise(() => process.send('started'));`,
  ],
];

describe('The exit code after a shutdown', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const proxies = useProxies(masters);
  const build = useServices();

  async function exitCodeOf(program: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<unknown> {
    const start = build(PRELUDE, program, "console.log('ready');");
    const service = start({ KEY: 'leader', REDIS_PORT: String(masters[0]?.port) });
    await service.printed('ready');
    service.child.kill(signal);
    return service.ended();
  }

  for (const [name, code, program] of PROGRAMS) {
    it(`is ${code} for ${name}`, async () => {
      expect(await exitCodeOf(program)).to.equal(code);
    });
  }

  it('is 130 for a script after SIGINT', async () => {
    expect(await exitCodeOf(CALL, 'SIGINT')).to.equal(130);
  });

  for (const [code, ending] of [
    [0, 'await Promise.all([lock.close(), unused.close()])'],
    [143, 'await lock.close()'],
    [143, 'await unused.close()'],
  ] as const) {
    it(`is ${code} for a script whose step outlasts the wait for calls, and is followed by ${ending}`, async () => {
      const program = `
        const unused = newLock();
        shutDownOnSignal(unused);
        shutDownOnSignal(lock, { deadline: 16_000 });
        const untilDraining = async () => {
          while (lock.isOpen()) await new Promise((resolve) => setTimeout(resolve, 20));
        };
        await lock.mutex(KEY).withLock(() => (console.log('ready'), untilDraining()));
        ${ending};`;

      expect(await exitCodeOf(program)).to.equal(code);
    });
  }

  it('is 143 for a script between two attempts to connect, although it closes its lock after the error', async () => {
    const program = `
      const down = new RedisLock('redis://127.0.0.1:${await freePort()}', { connect_timeout: 100, logger: { warn() {} } });
      shutDownOnSignal(down);
      await down.open().catch(() => {});
      process.on('SIGTERM', async () => {
        while (await down.mutex(KEY).tryAcquire().catch(({ code }) => code === 'NO_QUORUM'));
        await down.close();
      });`;

    expect(await exitCodeOf(program)).to.equal(143);
  });

  it('is 143 for a script whose lock is still connecting', async () => {
    proxies[0]?.hold();
    const program = `
      const connecting = new RedisLock('redis://127.0.0.1:${proxies[0]?.port}', { connect_timeout: 600_000 });
      shutDownOnSignal(connecting);
      connecting.open().catch(() => {});`;

    expect(await exitCodeOf(program)).to.equal(143);
  });
});
