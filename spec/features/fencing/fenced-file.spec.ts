import { expect } from 'chai';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FencedFile, StaleTokenError } from '../../../examples/fencing/FencedFile';
import { until } from '../../support/until';
import { addressesOf, useLocks, useMasters } from '../../support/locks';

describe('The fenced file', () => {
  const masters = useMasters(3);
  const locks = useLocks();
  let folder: string;
  let file: FencedFile;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'fencing-spec-'));
    file = new FencedFile(join(folder, 'stock.txt'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const errorOf = (call: Promise<unknown>) =>
    call.then(
      () => null,
      (error: unknown) => error,
    );

  it('rejects a late write from a previous holder', async () => {
    const [firstLock, secondLock] = await Promise.all(
      [1, 2].map(() => locks.open({ connections: addressesOf(masters) })),
    );
    const old = await firstLock?.acquireLease('123', 'stock', 100, { fencing: true });
    await file.write({ fencingToken: old?.fencingToken ?? null }, 'the first');
    await until(() => old?.isValid() === false, 'the first lease has expired');
    const current = await secondLock?.acquireLease('123', 'stock', 10_000, { fencing: true, timeout: 5000 });
    await file.write({ fencingToken: current?.fencingToken ?? null }, 'the second');

    const error = await errorOf(file.write({ fencingToken: old?.fencingToken ?? null }, 'too late'));

    expect(error).to.be.instanceOf(StaleTokenError);
    expect(await file.read()).to.equal('the second');
    expect(readdirSync(folder)).to.deep.equal([`stock.txt.${current?.fencingToken}`]);
  });

  it('rejects a late write as soon as a later holder has read, so that no update is lost', async () => {
    const [first, second] = [{ fencingToken: 2 }, { fencingToken: 3 }];
    await file.write({ fencingToken: 1 }, '100');
    const readByFirst = Number(await file.read(first));
    const readBySecond = Number(await file.read(second));

    expect(await errorOf(file.write(first, String(readByFirst + 10)))).to.be.instanceOf(StaleTokenError);
    expect(await errorOf(file.read(first))).to.be.instanceOf(StaleTokenError);
    expect(await file.read()).to.equal('100');
    await file.write(second, String(readBySecond + 1));

    expect(await file.read()).to.equal('101');
    expect(readdirSync(folder)).to.deep.equal(['stock.txt.3']);
  });

  it('keeps every accepted update of holders that read and write at the same time', async () => {
    const append = async (lease: { fencingToken: number }): Promise<void> => {
      // The holders start a few file operations apart, so that their steps interleave in many ways.
      for (let turn = 0; turn < (lease.fencingToken * lease.fencingToken) / 5; turn++) await stat(folder);
      await file.write(lease, `${(await file.read(lease)) ?? ''} ${lease.fencingToken}`);
    };
    const tokens = Array.from({ length: 40 }, (_, index) => index + 1);

    const errors = await Promise.all(tokens.map((fencingToken) => errorOf(append({ fencingToken }))));

    const accepted = tokens.filter((_, index) => errors[index] === null);
    expect(accepted).to.include(40);
    expect((await file.read())?.split(' ').map(Number)).to.include.members(accepted);
    for (const error of errors.filter((error) => error !== null)) expect(error).to.be.instanceOf(StaleTokenError);
  });

  it('accepts several writes of one holder', async () => {
    expect(await file.read()).to.equal(null);
    await file.write({ fencingToken: 9 }, 'one');
    await file.write({ fencingToken: 9 }, 'two');
    expect(await file.read()).to.equal('two');
    await file.write({ fencingToken: 10 }, 'three');
    expect(await file.read()).to.equal('three');
  });

  it('keeps the write with the highest fencing token among concurrent writes', async () => {
    const tokens = Array.from({ length: 30 }, (_, index) => index + 1);

    const errors = await Promise.all(
      tokens.map((token) => errorOf(file.write({ fencingToken: token }, `by ${token}`))),
    );

    expect(await file.read()).to.equal('by 30');
    expect(errors[29]).to.equal(null);
  });

  it('rejects a write without a fencing token', async () => {
    expect(await errorOf(file.write({ fencingToken: null }, 'x'))).to.be.instanceOf(TypeError);
    expect(readdirSync(folder)).to.deep.equal([]);
  });
});
