import { expect } from 'chai';
import { spy } from 'sinon';
import { oncePer, type RedisLock } from '../../../lib';
import { decodeGuardState } from '../../../lib/protocol/guardRecord';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import type { Right } from '../../simulation/server/Rights';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { statesOf } from '../../support/admission';
import { AS_DROP_IN } from '../../support/locks';
import { isReady } from '../../support/readiness';
import { GUARD_MS, hasKey, restartEmpty, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const recordOn = ({ keyspace }: SimulatedServer): Map<string, string> =>
  (keyspace.get(GUARD_KEY)?.value ?? new Map()) as Map<string, string>;

const incarnationOn = (server: SimulatedServer): string | undefined =>
  decodeGuardState(recordOn(server).get('memory') ?? '')?.incarnation;

const isClaimed = (server: SimulatedServer): boolean =>
  [...recordOn(server)].some(([name, value]) => name.startsWith('claim') && value !== '');

const OTHER_MARKER = 'billing:job redlock:once';

describe('A process with fewer rights', () => {
  const masters = useVirtualMasters();
  let warnings: string[];
  beforeEach(() => {
    warnings = [];
    for (const server of masters.all) {
      server.hasReplica = false;
      server.rights.add({ name: 'shop', lacks: [] }, 'shop:');
    }
  });

  const setRight = (right: Right, isGranted: boolean, servers: readonly SimulatedServer[] = masters.all): void =>
    servers.forEach(({ rights }) => rights.set('shop', right, isGranted));
  const openShop = (keyPrefix = 'shop:', options = {}): Promise<RedisLock> =>
    masters.open(
      { ...options, key_prefix: keyPrefix, logger: { warn: (text: string) => warnings.push(text) } },
      3,
      'shop',
    );

  async function leaveOtherMarker(): Promise<void> {
    const billing = await masters.open({ key_prefix: 'billing:' });
    await masters.run(oncePer(billing.mutex('job'), 100 * GUARD_MS, () => {}));
    await masters.run(billing.close());
  }

  async function restartAndAwait(server: SimulatedServer, lock: RedisLock, limitMs: number): Promise<void> {
    restartEmpty(server);
    await masters.advanceUntil(() => !isReady(lock));
    await masters.advanceUntil(() => isReady(lock), limitMs);
  }

  describe('that lacks INFO', () => {
    it('does without a master that denies it, until the right is granted', async () => {
      setRight('info', false, [masters.at(0)]);
      const shop = masters.create({ key_prefix: 'shop:', logger: { warn() {} } }, 3, 'shop');
      await masters.run(shop.open());
      expect(shop.getStatus().masters[0]?.lastError).to.include('ACL SETUSER shop +info');
      setRight('info', true);

      await masters.advanceUntil(() => isReady(shop));
    });

    it('starts an incarnation after a flush that a process with INFO takes over', async () => {
      setRight('info', false);
      const shop = await openShop('shop:', AS_DROP_IN);
      masters.at(0).flush();
      await masters.advance(GUARD_MS);
      const incarnations = masters.all.map(incarnationOn);
      const admin = await masters.open();
      await masters.advance(GUARD_MS);

      expect(masters.all.map(incarnationOn)).to.eql(incarnations);
      expect([shop, admin].map(isReady)).to.eql([true, true]);
    });

    for (const isGranted of [true, false]) {
      it(`kills its previous connection by address after that right is ${isGranted ? 'granted' : 'revoked'}`, async () => {
        setRight('info', !isGranted);
        const shop = await openShop('shop:', AS_DROP_IN);
        setRight('info', isGranted);
        const receive = spy(masters.at(0), 'receive');
        masters.delayReplies(masters.at(0), SETTLING_MS);
        await masters.run(shop.mutex('key').withLock(() => {}));
        await masters.advance(2 * SETTLING_MS);

        expect(receive.args.filter(([, text]) => /KILL.*ADDR/s.test(text))).to.have.length(1);
      });
    }
  });

  describe('that lacks SCAN', () => {
    it('leaves the claim free most of the time, although another source allows a long scan', async () => {
      const [a, b, c] = masters.all;
      setRight('scan', false, [b]);
      c.cacheKeys = 100_000;
      await openShop();
      restartEmpty(a);
      let claimedCount = 0;
      // A claim lasts for only a few round trips, so rarer samples could miss all of them.
      for (let sample = 0; sample < 1_000; sample += 1) {
        await masters.advance(5);
        claimedCount += Number(isClaimed(a));
      }

      expect(claimedCount).to.be.within(1, 50);
    });

    it('polls once a second, also while another process has the claim', async () => {
      const [a, b] = masters.all;
      setRight('scan', false);
      b.cacheKeys = 500_000;
      await openShop();
      restartEmpty(a);
      await masters.advance(500);
      await masters.open();
      const receive = spy(a, 'receive');
      await masters.advance(4_000);

      expect(isClaimed(a)).to.equal(true);
      expect(receive.args.filter(([{ user }]) => user === 'shop').length).to.be.within(3, 5);
    });

    it('makes the copy soon after it has been granted that right', async () => {
      await leaveOtherMarker();
      setRight('scan', false);
      const shop = await openShop();
      restartEmpty(masters.at(0));
      await masters.advance(SETTLING_MS);
      setRight('scan', true);
      await masters.advanceUntil(() => isReady(shop), 1_500);

      expect(hasKey(masters.at(0), OTHER_MARKER)).to.equal(true);
    });

    it('ends the quarantine on time', async () => {
      setRight('scan', false);
      await restartAndAwait(masters.at(0), await openShop(), GUARD_MS + 300);

      // The two sources are listed in the order of their replies.
      expectWording(warnings.at(-1)?.replaceAll(/m[12]:6379/g, 'SOURCE'));
      expect(warnings.at(-1)).to.include('m1:6379').and.include('m2:6379');
    });
  });

  describe('that may not write the keys of another prefix', () => {
    beforeEach(leaveOtherMarker);

    it('gets each master back after its quarantine, and leaves the other prefix to a later copy', async () => {
      const [a, b] = masters.all;
      setRight('write others', false);
      const shop = await openShop();
      for (const server of [a, b]) await restartAndAwait(server, shop, GUARD_MS + SETTLING_MS);
      expect([a, b].map(isClaimed)).to.eql([false, false]);
      expectWording(warnings.filter((text) => text.includes('options.key_prefix') && !text.includes('ACL')));

      const admin = await masters.open();
      await masters.advanceUntil(() => isReady(admin));
      expect([a, b].map((server) => hasKey(server, OTHER_MARKER))).to.eql([true, true]);
    });

    it('copies all prefixes if the ACL is corrected during the quarantine', async () => {
      const [a] = masters.all;
      setRight('write others', false, [a]);
      const shop = await openShop();
      restartEmpty(a);
      await masters.advance(SETTLING_MS);
      setRight('write others', true);
      await masters.advanceUntil(() => isReady(shop));

      expect(hasKey(a, OTHER_MARKER)).to.equal(true);
    });

    it('still copies all prefixes to the masters that allow it', async () => {
      const [a, b] = masters.all;
      setRight('write others', false, [a]);
      const shop = await openShop();
      for (const server of [a, b]) await restartAndAwait(server, shop, GUARD_MS + SETTLING_MS);

      expect([a, b].map((server) => hasKey(server, OTHER_MARKER))).to.eql([false, true]);
    });

    it('leaves the master out without a key_prefix, says why, and keeps its connection', async () => {
      const [a] = masters.all;
      setRight('write others', false);
      const shop = await openShop('');
      const accept = spy(a, 'accept');
      restartEmpty(a);
      await masters.advance(2 * GUARD_MS);
      const receive = spy(a, 'receive');
      await masters.advance(GUARD_MS);

      expect(statesOf(shop)).to.eql(['recovering', 'ready', 'ready']);
      expectWording(warnings.filter((text) => text.includes('options.key_prefix'))).to.match(/^.*ACL.*$/);
      expect(accept.callCount).to.equal(1);
      expect(receive.callCount).to.be.below(100);
    });
  });
});
