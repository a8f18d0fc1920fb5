import { expect } from 'chai';
import { Redis } from 'ioredis';
import { Redlock } from '../../../lib';
import { GENEROUS_TIMEOUTS, LONG, useMasters } from '../../support/locks';
import { rejectionOf } from '../../support/waiting';

describe('A string as the resources of the drop-in class', () => {
  const masters = useMasters(1);

  it('is refused, and none of its letters is locked', async () => {
    const redlock = new Redlock([new Redis(masters[0]?.uri ?? '')], { options: GENEROUS_TIMEOUTS });
    const resources = 'order' as unknown as string[];
    try {
      expect(await rejectionOf(redlock.acquire(resources, LONG))).to.have.property('code', 'BAD_KEY');
      expect(await rejectionOf(redlock.using(resources, LONG, async () => {}))).to.have.property('code', 'BAD_KEY');
      expect(await masters[0]?.command('KEYS', '?')).to.eql([]);
    } finally {
      await redlock.quit();
    }
  });
});
