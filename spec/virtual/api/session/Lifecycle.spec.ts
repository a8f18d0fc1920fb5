import { expect } from 'chai';
import { useVirtualMasters } from '../../../support/virtualMasters';
import { inBackground } from '../../../support/waiting';

describe('The first calls of a lock whose master is down', () => {
  const masters = useVirtualMasters();

  it('each give up at their own timeout', async () => {
    masters.at(0).crash();
    const mutex = masters.create({ connect_timeout: 200 }, 1).mutex('key');
    const patient = inBackground(mutex.acquire({ timeout: 60_000 }));
    const impatient = mutex.acquire({ timeout: 500 }).catch((error: unknown) => error);

    expect(await masters.run(impatient, 1_000)).to.include({ code: 'NO_QUORUM' });
    masters.at(0).start('lost');
    expect((await masters.run(patient)).isValid()).to.equal(true);
  });
});
