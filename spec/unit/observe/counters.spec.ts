import { expect } from 'chai';
import sinon from 'sinon';
import { Descriptor, RedisLock, References } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';
import { Observer } from '../../../lib/observe/Observer';

/** Like a Prometheus registry, it has no series until one is written, and needs its `this`. */
class Registry {
  readonly series = new Map<string, number>();

  increment(name: string, value: number): void {
    this.series.set(name, (this.series.get(name) ?? 0) + value);
  }
  last(name: string, value: number): void {
    this.series.set(name, value);
  }
  stats(name: string): void {
    this.increment(`${name}_count`, 1);
  }
}

describe('The counters option', () => {
  const uri = 'memory://counters';
  const asReferences = (counters: object): References =>
    References.fromTuples(Descriptor.fromString('app:counters:memory:default:1.0'), counters);

  const forms: Readonly<Record<string, (counters: Registry) => RedisLock>> = {
    'the second argument': (counters) => new RedisLock(uri, { counters }),
    'the options section': (counters) => new RedisLock({ uri, options: { counters } }),
    'the top level': (counters) => new RedisLock({ uri, counters }),
  };
  for (const [title, create] of Object.entries(forms)) {
    it(`receives counts, gauges and durations when it is in ${title}`, async () => {
      const counters = new Registry();
      await using lock = create(counters);
      await lock.mutex('orders/17').withLock(() => {});

      const expected = { 'redlock.released': 1, 'redlock.votes': 1, 'redlock.hold_time_count': 1, 'redlock.lost': 0 };
      expect(Object.fromEntries(counters.series)).to.include(expected);
    });
  }

  it('starts the counters for alerts at 0 before the lock is opened, and never resets them', async () => {
    const counters = new Registry();
    await using lock = new RedisLock(uri, { counters });
    expect(Object.fromEntries(counters.series)).to.include({ 'redlock.failed': 0, 'redlock.timed_out': 0 });

    await lock.mutex('key').acquire();
    await lock.forceRelease('key');
    await lock.close();
    await lock.open();
    expect(counters.series.get('redlock.forced')).to.equal(1);
  });

  it('starts them in Pip.Services counters too, and counts once if both are the same object', async () => {
    const [referenced, both] = [new Registry(), new Registry()];
    for (const [counters, option] of [
      [referenced, null],
      [both, both],
    ] as const) {
      await using lock = new RedisLock(uri, { counters: option });
      lock.setReferences(asReferences(counters));
      await lock.mutex('key').withLock(() => {});

      expect(Object.fromEntries(counters.series)).to.include({ 'redlock.lost': 0, 'redlock.acquired': 1 });
    }
  });

  it('may have incrementOne in place of increment', async () => {
    const counted: string[] = [];
    await using lock = new RedisLock(uri, {
      counters: { incrementOne: (name) => counted.push(name), last: (_name, value) => value, stats: (_name, ms) => ms },
    });
    await lock.mutex('key').withLock(() => {});

    expect(counted).to.include('redlock.released').and.not.include('redlock.lost');
  });

  it('cannot break locking by throwing or rejecting', async () => {
    for (const fail of [sinon.fake.throws('broken'), sinon.fake.rejects('broken')]) {
      await using lock = new RedisLock(uri, { counters: { increment: fail, last: fail, stats: fail } });

      expect(await lock.mutex('key').withLock(() => 'done')).to.equal('done');
    }
  });

  it('causes a warning if it has none of the methods', () => {
    const { warnings } = parseConfig(uri, { counters: { colour: 'red' } });

    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/^options\.counters .* increment.* last.* stats/);
  });
});

describe('A flood of lost locks', () => {
  afterEach(() => sinon.restore());

  it('is counted in full, but logged at ten lines per second, with the number that was left out', () => {
    const now = sinon.stub(performance, 'now').returns(0);
    const lines: string[] = [];
    const counters = new Registry();
    const observer = new Observer(null, null, { logger: { warn: (line) => lines.push(line) }, counters });
    const lose = (key: string): void => observer.emit({ kind: 'lost', context: null, key, why: 'it has expired' });

    for (let count = 0; count < 500; count += 1) lose(`key-${count}`);
    observer.emit({ kind: 'warning', context: null, message: 'another matter' });
    now.returns(1_000);
    lose('last');

    expect(counters.series.get('redlock.lost')).to.equal(501);
    expect(lines.slice(9)).to.have.length(5);
    expect(lines.slice(9).join('\n')).to.match(
      /key-9 .*\nMore locks .*\nanother matter\n490 earlier .*\nLost lock last /,
    );
  });
});
