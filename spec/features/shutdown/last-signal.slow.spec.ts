/** What the holders learn when a shutdown gives up, and what their listeners cannot do about it. */
import { expect } from 'chai';
import { type Service, useServices } from '../../repository/manual/Services';
import { useMasters } from '../../support/locks';
import { until } from '../../support/until';
import { PRELUDE } from './programParts';

/** More releases than a connection holds back for one write. */
const LEASE_COUNT = 40;

describe('A shutdown that gives up', function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const build = useServices();

  async function start(program: string, deadline = 300): Promise<Service> {
    const call = `shutDownOnSignal(lock, { stop: [() => console.log('stopping')], deadline: ${deadline} });`;
    const service = build(PRELUDE, call, program, "console.log('ready');")({ REDIS_PORT: String(masters[0]?.port) });
    await service.printed('ready');
    service.child.kill('SIGINT');
    return service;
  }

  /** The child shares the service's stdout, so the service counts as ended only when the child has ended too. */
  const WITH_CHILD = `
    import { spawn } from 'node:child_process';
    const script = 'trap "echo terminated; exit" TERM; echo started >&3; read line <&3';
    await new Promise((resolve) => lock.mutex('export').withLock(({ signal }) => {
      const child = spawn('sh', ['-c', script], { signal, stdio: ['ignore', 'inherit', 'inherit', 'pipe'] });
      child.stdio[3].once('data', resolve);
      return once(child, 'exit');
    }));`;

  it('stops a child process at the deadline through the signal of its lease', async () => {
    const service = await start(WITH_CHILD);

    expect(await service.ended(), service.output).to.equal(1);
    expect(service.output).to.match(/Locks held: "export"; awaited: none\nterminated\n$/);
    expect(await masters[0]?.command('EXISTS', 'export')).to.equal(1);
  });

  it('does so at a second Ctrl+C too, and not before', async () => {
    const service = await start(WITH_CHILD, 600_000);
    await service.printed('stopping');
    await until(() => !service.child.kill('SIGINT'), 'a Ctrl+C has ended the service');

    expect(await service.ended(), service.output).to.equal(1);
    expect(service.output).to.match(/was interrupted.*\nterminated\n$/);
  });

  for (const listener of [
    'process.exit()',
    'process.exit(0)',
    'process.exitCode = 0',
    'throw new Error()',
    'leases.forEach((lease) => lease.release())',
    'leases.forEach((lease) => lease.release({ keepFor: 10 }))',
    'second.close(); lock.close(); leases.forEach((lease) => lease.release()); process.exit()',
  ]) {
    it(`keeps the code 1 and the locks of all instances after the listener ${listener}`, async () => {
      const service = await start(`
        const second = newLock();
        shutDownOnSignal(second);
        const take = (_, index) => (index % 2 === 0 ? lock : second).mutex('row/' + index).acquire();
        const leases = await Promise.all(Array.from({ length: ${LEASE_COUNT} }, take));
        const { signal } = leases[0];
        signal.addEventListener('abort', () => { console.log('aborted with', signal.reason.code); ${listener} });`);

      expect(await service.ended(), service.output).to.equal(1);
      expect(service.output).to.include('aborted with CLOSED');
      const isGone = async (): Promise<boolean> =>
        !String(await masters[0]?.command('CLIENT', 'LIST')).includes('cmd=eval');
      await until(isGone, 'the master has read all that the service has sent');
      expect(await masters[0]?.command('KEYS', 'row/*')).to.have.lengthOf(LEASE_COUNT);
    });
  }

  it('names the shutdown in the reason of a lease and of a nested one', async () => {
    const service = await start(`
      const within = await lock.mutex('stock').acquire();
      for (const { signal } of [within, await lock.mutex('stock').acquire({ within })])
        signal.addEventListener('abort', () => console.log(signal.reason.message));`);

    expect(await service.ended(), service.output).to.equal(1);
    expect(service.output.match(/"stock" has to stop.* shutdown .* deadline/g), service.output).to.have.lengthOf(2);
  });

  it('aborts the signals of every instance, of a nested lease and of a flight', async () => {
    const service = await start(`
      import { singleFlight } from 'pip-services4-redlock-node';
      const second = newLock();
      shutDownOnSignal(second);
      const listen = (name, signal) => signal.addEventListener('abort', () => console.log(name, 'aborted'));
      const within = await lock.mutex('stock').acquire();
      listen('nested', (await lock.mutex('stock').acquire({ within })).signal);
      await new Promise((resolve) => {
        const compute = (signal) => new Promise(() => resolve(listen('flight', signal)));
        singleFlight(second)('price', { get: () => null, compute });
      });`);

    expect(await service.ended(), service.output).to.equal(1);
    expect(service.output).to.include('nested aborted').and.include('flight aborted');
  });
});
