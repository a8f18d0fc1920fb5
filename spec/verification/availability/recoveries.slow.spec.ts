import { LockCopier } from '../../../lib/admission/LockCopier';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import type { Master } from '../../../lib/master/Master';
import { gate } from '../../support/gate';
import { rewriteGuardState } from '../../support/guardRecords';
import type { RedisServer } from '../../support/RedisServer';
import { PATIENT_MS, until } from '../../support/until';
import { TTL_MS, type Client } from './Client';
import { LIMITS } from './documentedLimits';
import type { Site } from './Site';
import { describeRow } from './table';
import type { Candidate } from '../../../lib/master/Master';

/** A scan of these takes dozens of pages. */
const FILL_CACHE = "for page = 1, 20000 do redis.call('SET', 'page:' .. page, 'html') end";

const mastersOf = ({ lock }: Client): readonly Master[] => lock[LIFECYCLE].session?.masterSet.masters ?? [];

/** Holds up every copy in this process, as millions of keys would. None has its claim yet, so each client has its own. */
function holdUpCopies(site: Site): { readonly targets: ReadonlySet<Candidate>; readonly release: () => void } {
  // eslint-disable-next-line @typescript-eslint/unbound-method
  const { copy } = LockCopier.prototype;
  const [targets, { passed, open }] = [new Set<Candidate>(), gate()];
  LockCopier.prototype.copy = async function (this: LockCopier, target, ...rest) {
    targets.add(target.master);
    await passed;
    return copy.call(this, target, ...rest);
  };
  const release = (): void => {
    LockCopier.prototype.copy = copy;
    open();
  };
  site.onClose(async () => release());
  return { targets, release };
}

/** Without a time of joining, a quarantine counts from the start of the incarnation, whose stored age every process accepts. */
const skipQuarantine = (master: RedisServer): Promise<void> =>
  rewriteGuardState(master, (state) => ({
    ...state,
    joinedAtMs: undefined,
    incarnationAge: { ...state.incarnationAge, ageMs: 2 * TTL_MS },
  }));

describeRow('Two of three masters recover beside a large cache', {
  moments: {
    'while the copies are held up': { mayFail: LIMITS.noQuorum },
    afterwards: {},
    'while the third is down': {},
  },
  alsoWithAclFile: true,
  async setUp(site) {
    const [cache, ...restarted] = await site.connectToMasters(3);
    await cache.command('EVAL', FILL_CACHE, 0);
    return async (check) => {
      const clients = [site.holder, site.caller];
      const haveTwoMasters = (test: (master: Master) => boolean): boolean =>
        clients.every((client) => mastersOf(client).filter(test).length === 2);
      const copies = holdUpCopies(site);
      // The masters keep their data, because the manual lets held locks expire otherwise.
      for (const master of restarted) await master.command('SAVE');
      await Promise.all(restarted.map((master) => master.kill()));
      await Promise.all(restarted.map((master) => master.start()));
      await until(
        () => haveTwoMasters(({ state }) => state.kind === 'quarantined'),
        'both are quarantined',
        PATIENT_MS,
      );
      await Promise.all(restarted.map(skipQuarantine));
      await until(() => haveTwoMasters((master) => copies.targets.has(master)), 'the copies have begun', PATIENT_MS);
      await check('while the copies are held up');
      copies.release();
      await site.waitForAllVotes();
      await check('afterwards');
      await cache.kill();
      await check('while the third is down');
    };
  },
});
