import { expect } from 'chai';
import { describeOnMasters } from '../../support/onMasters';

const seen: string[] = [];

describeOnMasters('describeOnMasters', (fixture) => {
  let sha = '';

  it('exposes all masters and the running ones', async () => {
    const alive = await Promise.all(fixture.all.map(responds));
    seen.push(`${fixture.size}-${alive.filter((isAlive) => !isAlive).length}`);

    expect(fixture.all).to.have.length(fixture.size);
    expect(fixture.running).to.eql(fixture.all.filter((_master, index) => alive[index]));
    expect(fixture.connections()).to.eql(fixture.all.map(({ port }) => ({ host: '127.0.0.1', port })));
  });

  it('allows a test to leave faults, keys and scripts behind', async () => {
    for (const master of fixture.running) sha = String(await master.command('SCRIPT', 'LOAD', 'return 1'));
    for (const master of fixture.running) await master.command('SET', 'key', 'value');
    for (const master of fixture.all) await master.start();
    await fixture.running[0]?.pause();
    await fixture.running[1]?.kill();
  });

  it('removes faults and keys before the next test, and keeps scripts', async () => {
    expect(await Promise.all(fixture.all.map(responds))).to.eql(
      fixture.all.map((master) => fixture.running.includes(master)),
    );
    for (const master of fixture.running) expect(await master.command('DBSIZE')).to.equal(0);
    expect(await fixture.running[0]?.command('SCRIPT', 'EXISTS', sha)).to.eql([1]);
  });
});

describe('describeOnMasters, after all its runs', () => {
  it('has run with six sets, two of them with dead masters', () => {
    expect(seen).to.eql(['1-0', '3-0', '4-0', '5-0', '3-1', '5-2']);
  });
});

async function responds(master: { command(name: string): Promise<unknown> }): Promise<boolean> {
  try {
    return (await master.command('PING')) === 'PONG';
  } catch {
    return false;
  }
}
