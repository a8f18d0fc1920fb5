/** Runs the script of docs/shutdown.md. It has to end by itself, which the timer of `useServices` would prevent. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { LOCK_OPTIONS } from '../../features/shutdown/programParts';
import { LONG, useLocks, useMasters } from '../../support/locks';
import { blockWith, replaced } from './fragments';
import { Programs } from './programs';
import { Service } from './Services';
import { PAGE } from './shutdownPage';

/** At the point `SIGNAL_AT`, `reach` waits for the shutdown to begin. At the point `FAIL_AT`, it then throws. */
const REACH = `
  async function reach(point) {
    if (point === process.env.SIGNAL_AT) await new Promise((resolve) => ((stopping.onabort = resolve), console.log('ready')));
    if (point === process.env.FAIL_AT) throw new Error('the table is broken');
  }
  const reportWait = () => (lock.getStatus().waiters > 0 ? console.log('ready') : setTimeout(reportWait, 10));`;

/** Each piece of the script, and the code that is inserted before it. */
const POINTS: readonly (readonly [string, string])[] = [
  ['try {', "if (process.env.SIGNAL_AT === 'wait') reportWait(); await reach('start');"],
  ['await db.rpush', 'await reach(table);'],
  ['await lock.close', "await reach('close');"],
  ['db.disconnect', "await reach('disconnect');"],
];

const TABLES = ['users', 'orders'];

describe(`The script of ${PAGE}`, function () {
  this.timeout(300_000);
  const masters = useMasters(1);
  const open = useLocks().opener(masters);
  const block = { ...blockWith(PAGE, 'migrate') };
  let programs: Programs;
  let script: Service;

  before(() => {
    let text = replaced(block.text, /6381/g, String(masters[0]?.port));
    for (const [place, code] of POINTS) text = replaced(text, place, `${code} $&`);
    block.text = `${REACH}\n${text}`;
    programs = new Programs();
    programs.build([block]);
    const config = `{ "connections": "redis://127.0.0.1:${masters[0]?.port}", "options": ${LOCK_OPTIONS} }`;
    writeFileSync(join(programs.folder, 'locks.json'), config);
  });
  afterEach(() => (script.child.kill('SIGKILL'), script.ended()));
  after(() => programs.remove());

  /** Returns the exit code, the migrated tables, and whether the key is still locked. */
  async function run(points: { SIGNAL_AT?: string; FAIL_AT?: string }): Promise<readonly unknown[]> {
    script = new Service(programs.start(block, points));
    if (points.SIGNAL_AT !== undefined) {
      await script.printed('ready');
      script.child.kill('SIGTERM');
    }
    const code = await script.ended();
    const tables = await masters[0]?.command('LRANGE', 'migrated', '0', '-1');
    return [code, tables, (await masters[0]?.command('EXISTS', 'migration')) === 1];
  }

  it('ends by itself with 0 if it gets no signal', async () => {
    expect(await run({}), script.output).to.deep.equal([0, TABLES, false]);
    expect(script.output).to.equal('');
  });

  for (const [when, SIGNAL_AT, code, tables] of [
    ['before its first call', 'start', 143, []],
    ['during its first step', 'users', 143, ['users']],
    ['during its last step', 'orders', 0, TABLES],
    ['after its work', 'close', 0, TABLES],
    ['after it has closed its lock', 'disconnect', 0, TABLES],
  ] as const) {
    it(`exits with ${code} after a signal ${when}`, async () => {
      expect(await run({ SIGNAL_AT }), script.output).to.deep.equal([code, tables, false]);
      expect(script.output).to.equal('ready\n');
    });
  }

  it('exits with 143 after a signal while it waits for another holder', async () => {
    await (await open()).mutex('migration').acquire({ ttl: LONG });

    expect(await run({ SIGNAL_AT: 'wait' }), script.output).to.deep.equal([143, [], true]);
    expect(script.output).to.equal('ready\n');
  });

  for (const [when, points] of [
    ['without a signal', { FAIL_AT: 'orders' }],
    ['after a signal', { FAIL_AT: 'orders', SIGNAL_AT: 'orders' }],
  ] as const) {
    it(`prints the error and exits with 1 if a step fails ${when}`, async () => {
      expect(await run(points), script.output).to.deep.equal([1, ['users'], false]);
      expect(script.output).to.include('the table is broken');
    });
  }
});
