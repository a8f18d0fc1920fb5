/** What decides the exit code after a shutdown. These programs lack the postlude, which passes `stop`. */
import { expect } from 'chai';
import { useServices } from '../../repository/manual/Services';
import { useMasters } from '../../support/locks';
import { PRELUDE, serverWith } from './programParts';

const CALL = 'const stopping = shutDownOnSignal(lock);';
const CALL_WITH_STOP = 'shutDownOnSignal(lock, { stop: [() => {}] });';
const FAILING_CALL = 'shutDownOnSignal(lock, { cleanUp: () => Promise.reject(new Error()) });';

/** A cluster with one worker. Each process runs its own code after the call. */
const clusterWith = (primary: string, worker: string): string => `
  ${CALL}
  if (cluster.isPrimary) {
    ${primary}
    await once(cluster.fork(), 'message');
  } else {
    ${worker}
    await new Promise(() => process.send('started'));
  }`;

/** Each program, and its exit code after SIGTERM. */
const PROGRAMS: readonly (readonly [string, number, string])[] = [
  ['has a function in stop', 0, CALL_WITH_STOP],
  ['has a server in stop', 0, `${serverWith('')} shutDownOnSignal(lock, { stop: [server] });`],
  ['has an entry in only one of its calls', 0, `${CALL_WITH_STOP} shutDownOnSignal(lock, { stop: [] });`],
  ['adds its first entry after the signal', 0, `${CALL} stopping.onabort = () => { ${CALL_WITH_STOP} };`],
  ['has an entry and a code of its own', 3, `${CALL_WITH_STOP} process.exitCode = 3;`],

  ['passes no stop', 143, CALL],
  ['passes null as stop', 143, 'shutDownOnSignal(lock, { stop: null });'],
  ['passes an empty stop', 143, 'shutDownOnSignal(lock, { stop: [] });'],
  ['passes a lock without masters, as for a Redlock', 143, 'shutDownOnSignal(new RedisLock());'],
  ['has closed its lock', 143, `${CALL} await lock.close();`],
  ['has read the signal', 143, `${CALL} console.log(stopping.aborted);`],
  ['closes its lock when the signal fires', 143, `${CALL} stopping.addEventListener('abort', () => lock.close());`],
  ['runs a campaign', 143, `${CALL} await new Promise((lead) => campaign(lock.mutex(KEY), lead));`],

  ['has set the code 0', 0, `process.exitCode = 0; ${CALL}`],
  ['has set the code 0, and whose cleanUp fails', 1, `process.exitCode = 0; ${FAILING_CALL}`],
  ['has set no code, and whose cleanUp fails', 1, FAILING_CALL],
  ['sets its code in cleanUp', 3, 'shutDownOnSignal(lock, { cleanUp: () => (process.exitCode = 3) });'],

  ['sets the code 0 in its primary and its worker', 0, clusterWith('process.exitCode = 0;', 'process.exitCode = 0;')],
  ['sets the code 0 only in its worker', 143, clusterWith('', 'process.exitCode = 0;')],
  ['sets the code 0 only in its primary', 1, clusterWith('process.exitCode = 0;', '')],
];

describe('The exit code after a shutdown', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const build = useServices();

  async function exitCodeOf(program: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<unknown> {
    const start = build(PRELUDE, program, "console.log('ready');");
    const service = start({ KEY: 'leader', REDIS_PORT: String(masters[0]?.port) });
    await service.printed('ready');
    service.child.kill(signal);
    return service.ended();
  }

  for (const [name, code, program] of PROGRAMS) {
    it(`is ${code} for a program that ${name}`, async () => {
      expect(await exitCodeOf(program)).to.equal(code);
    });
  }

  it('is 130 after SIGINT for a program that passes no stop', async () => {
    expect(await exitCodeOf(CALL, 'SIGINT')).to.equal(130);
  });

  it('is 0 for a script that sets its code after a step that has outlasted the wait for calls', async () => {
    const program = `
      shutDownOnSignal(lock, { deadline: 16_000 });
      const untilDraining = async () => {
        while (lock.isOpen()) await sleep(20);
      };
      await lock.mutex(KEY).withLock(() => (console.log('ready'), untilDraining()));
      process.exitCode ??= 0;`;

    expect(await exitCodeOf(program)).to.equal(0);
  });
});
