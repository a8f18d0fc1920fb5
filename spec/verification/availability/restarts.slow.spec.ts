import { PATIENT_MS, until } from '../../support/until';
import { LIMITS } from './documentedLimits';
import { describeRow } from './table';

for (const hasData of [true, false]) {
  describeRow(`One of three masters restarts ${hasData ? 'with' : 'without'} its data`, {
    moments: { 'while it is down': {}, 'as it returns': {}, afterwards: {}, 'while the next one is down': {} },
    alsoWithAclFile: !hasData,
    async setUp(site) {
      site.paceClock();
      const [first, second] = await site.connectToMasters(3);
      return async (check) => {
        if (hasData) await first.command('SAVE');
        await first.kill();
        await check('while it is down');
        await first.start();
        await check('as it returns');
        await site.waitForAllVotes();
        await check('afterwards');
        // Only now does a quorum depend on what the restarted master has.
        await second?.kill();
        await check('while the next one is down');
      };
    },
  });
}

describeRow('The only master restarts with its data', {
  moments: { 'while it is down': { mayFail: LIMITS.noQuorum }, afterwards: {} },
  alsoWithAclFile: true,
  async setUp(site) {
    const [master] = await site.connectToMasters(1);
    return async (check) => {
      await master.command('SAVE');
      await master.kill();
      const hasNoticed = (): boolean => site.caller.lock.getStatus().masters[0]?.state === 'unavailable';
      await until(hasNoticed, 'the client has failed to reconnect', PATIENT_MS);
      await check('while it is down');
      await master.start();
      await site.waitForAllVotes();
      await check('afterwards');
    };
  },
});
