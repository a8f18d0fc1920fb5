import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { Descriptor, References } from '../../../lib';
import { addressesOf, FAILING_OPEN, LONG, thrownBy } from '../../support/locks';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { until } from '../../support/until';
import { type FailureTests, type FailureSetup } from './failureSetup';

/** Tests for masters that reject the lock's password, or whose ACL user lacks a permission. */
export function credentialFailures({ locks }: FailureSetup): FailureTests {
  return {
    '1 of 3 with a wrong password': () =>
      withPasswords(async (connections) => {
        const { logged, references } = warningsLogged();
        const lock = await locks.open({ connections: connections('wrong', 'sesame', 'sesame') }, references);
        expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
        await lock.releaseLock(null, 'key');
        expect(lock.getStatus().masters[0]).to.have.property('state', 'unavailable');
        expect(lock.getStatus().masters[0]?.lastError).to.match(/^wrong-password: /);
        expect(logged).to.have.lengthOf(1);
        expect(logged[0]).to.include('wrong-password');
      }),
    '1 of 3 without a required permission': () =>
      withAclUser(async (connections, masters) => {
        const { logged, references } = warningsLogged();
        await setAclRules(masters.slice(0, 1), '-pttl');
        const lock = await locks.open({ connections }, references);
        expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
        await lock.releaseLock(null, 'key');
        expect(lock.getStatus().masters[0]).to.include({ state: 'unavailable' });
        expect(lock.getStatus().masters[0]?.lastError).to.match(new RegExp(`^no-permission: .*${ALLOW_PTTL}$`));
        expect(logged).to.have.lengthOf(1);
        expect(logged[0]).to.include('+pttl');
        await setAclRules(masters.slice(0, 1), '+pttl');
        await until(() => lock.getStatus().masters[0]?.state === 'ready', 'the master is ready');
      }),
    '2 of 3 without a required permission': () =>
      withAclUser(async (connections, masters) => {
        await setAclRules(masters.slice(0, 2), '-pttl');
        const opened = locks.open({ connections, options: FAILING_OPEN });
        const { details } = await thrownBy(opened, ConnectionException, 'NO_QUORUM');
        for (const { port } of masters.slice(0, 2)) {
          expect(details.getAsString('masters')).to.match(
            new RegExp(`${port}: no-permission \\([^)]*${ALLOW_PTTL}\\)`),
          );
        }
      }),
    '2 of 3 with a wrong password': () =>
      withPasswords(async (connections) => {
        const config = { connections: connections('wrong', 'wrong', 'sesame'), options: FAILING_OPEN };
        const thrown = await thrownBy(locks.open(config), ConnectionException, 'NO_QUORUM');
        expect(thrown.details.getAsString('masters').match(/: wrong-password /g)).to.have.lengthOf(2);
      }),
  };
}

/** Matches the command that the error must suggest when the ACL user may run everything except PTTL. */
const ALLOW_PTTL = 'ACL SETUSER app \\+pttl';

function warningsLogged(): { readonly logged: readonly string[]; readonly references: References } {
  const logged: string[] = [];
  const logger = { info: () => {}, trace: () => {}, warn: (_: unknown, message: string) => logged.push(message) };
  return { logged, references: References.fromTuples(Descriptor.fromString('spec:logger:memory:default:1.0'), logger) };
}

async function withAclUser(
  test: (connections: readonly object[], masters: readonly Master[]) => Promise<void>,
): Promise<void> {
  const masters = await startMasters(3);
  const credentials = { username: 'app', password: 'sesame' };
  try {
    await setAclRules(masters, 'reset', 'on', '>sesame', '~*', '&*', '+@all');
    await test(
      addressesOf(masters).map((address) => ({ ...address, ...credentials })),
      masters,
    );
  } finally {
    await Promise.all(masters.map((master) => master.command('ACL', 'DELUSER', 'app')));
    await Promise.all(masters.map((master) => master.stop()));
  }
}

/** Applies ACL rules to the user `app` on each of the masters. */
async function setAclRules(masters: readonly Master[], ...rules: readonly string[]): Promise<void> {
  await Promise.all(masters.map((master) => master.command('ACL', 'SETUSER', 'app', ...rules)));
}

async function withPasswords(
  test: (connections: (...passwords: readonly string[]) => readonly object[]) => Promise<void>,
): Promise<void> {
  const masters = await startMasters(3, { args: ['--requirepass', 'sesame'] });
  try {
    await test((...passwords) =>
      addressesOf(masters).map((address, index) => ({ ...address, password: passwords[index] })),
    );
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}
