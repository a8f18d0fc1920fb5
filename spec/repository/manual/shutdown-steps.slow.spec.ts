/** Checks the order in which the code of docs/shutdown.md stops the parts of a service. */
import { expect } from 'chai';
import { serverWith } from '../../features/shutdown/programParts';
import { useRunningServices } from '../../features/shutdown/RunningService';
import { HTTP } from '../../features/shutdown/services';
import { useMasters } from '../../support/locks';
import { blockWith, replaced } from './fragments';
import { CAMPAIGN, PAGE } from './shutdownPage';
import { FASTIFY, QUEUE_WORKER } from './shutdownWork';

describe(`The code of ${PAGE}`, function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const buildWork = useRunningServices(masters);
  const buildServer = (program: string) => buildWork({ ...HTTP, program });

  it("finishes the requests, jobs and leader of the page's service before its pool ends", async () => {
    const service = await buildServer(`
      ${serverWith('response.end(await charge());')}
      ${QUEUE_WORKER}
      const pool = { end: () => console.log('pool ended') };
      ${replaced(blockWith(PAGE, 'pool.end').text, /^import.*/, '')}
      async function lead({ signal }) {
        console.log('leading');
        await once(signal, 'abort');
        await finished;
        console.log('stepped down');
      }
      ${replaced(CAMPAIGN, 'KEY', "'billing'")}`)({}, 2);
    await Promise.all([service.process.printed('called', 4), service.process.printed('leading')]);
    await service.signal();
    service.finishWork();

    expect(await service.outcome(), service.process.output).to.deep.equal([0, false]);
    expect(await service.bodies).to.deep.equal(['xxxx', 'xxxx']);
    expect(service.process.count('done with the lock')).to.equal(4);
    expect(service.process.output).to.match(/stepped down[^]*pool ended\n$/);
    expect(await masters[0]?.command('EXISTS', 'billing')).to.equal(0);
  });

  it("closes Fastify's plugins only after the work of a client that has gone", async () => {
    const hook = `
      app.addHook('onClose', async () => console.log('plugins'));
      app.server.once('close', () => console.log('no connections'));
      $&`;
    const service = await buildServer(replaced(FASTIFY.program, 'await app.get(', hook))({}, 1);
    service.disconnect();
    await service.signal();
    await service.process.printed('no connections');
    service.finishWork();

    expect(await service.process.ended(), service.process.output).to.equal(0);
    expect(service.process.output).to.match(/done with the lock[^]*plugins/);
  });

  it('finishes the requests if a leader fails, before the signal or in its clean-up', async () => {
    const start = buildServer(`
      ${HTTP.program}
      async function lead({ signal }) {
        console.log('leading');
        await (process.env.IS_EARLY ? once(server, 'request') : once(signal, 'abort'));
        throw new Error('billing is broken');
      }
      ${replaced(CAMPAIGN, 'KEY', "KEY + '/leader'")}`);
    const services = await Promise.all([start({ IS_EARLY: 'yes' }), start()]);
    for (const service of services) {
      await service.process.printed('leading');
      await service.makeBusy(1);
    }
    await Promise.all([services[0].process.printed('stopping'), services[1].signal()]);

    for (const service of services) {
      await service.process.printed('billing is broken');
      service.finishWork();
      expect([await service.outcome(), await service.bodies]).to.deep.equal([[1, false], ['xxxx']]);
    }
  });
});
