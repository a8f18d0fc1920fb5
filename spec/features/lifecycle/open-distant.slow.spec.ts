import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { restore, stub } from 'sinon';
import { Admission } from '../../../lib/admission/Admission';
import { thrownBy, useLocks, useMasters, useProxies } from '../../support/locks';

describe('An open that times out after masters have answered', () => {
  const locks = useLocks();
  const proxies = useProxies(useMasters(3));
  // The handshakes have to fit into this time, also on a busy machine.
  const create = locks.creator(proxies, { connect_timeout: 3_000, node_timeout: 6_000 });

  // A fixed delay would not reliably let the time run out between the handshake and the admission.
  beforeEach('hold the replies of each master after its handshake', () => {
    const admit = stub(Admission.prototype, 'admit');
    admit.callsFake(function (this: Admission, context) {
      proxies.find(({ port }) => context.master.address.endsWith(`:${port}`))?.hold('down');
      return admit.wrappedMethod.call(this, context);
    });
  });
  afterEach(() => restore());

  it('calls only a silent master silent, and names connect_timeout', async () => {
    proxies[2]?.hold();
    const { message, details } = await thrownBy(create().open(null), ConnectionException, 'NO_QUORUM');

    const reports = details.getAsString('masters').split('; ');
    expect(reports.map((report) => report.includes('no answer'))).to.eql([false, false, true]);
    expect(message).to.include('connect_timeout');
  });

  it('does not name connect_timeout if too few have answered for a quorum', async () => {
    for (const proxy of proxies.slice(1)) proxy.refuse();
    const { message } = await thrownBy(create().open(null), ConnectionException, 'NO_QUORUM');

    expect(message).to.not.include('connect_timeout');
  });
});
