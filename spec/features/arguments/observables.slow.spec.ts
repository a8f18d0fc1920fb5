import { expect } from 'chai';
import { BehaviorSubject, lastValueFrom, map, take } from 'rxjs';
import { codeOf } from '../../support/codeOf';
import { useLocks } from '../../support/locks';

describe('A callback that returns a value of RxJS', () => {
  const open = useLocks().opener(() => ({ connections: 'memory://observables' }));
  const subject = new BehaviorSubject(1);
  const piped = subject.pipe(
    take(1),
    map((count) => count + 1),
  );

  it('is refused for a piped Subject, which has `next` like a Subject, but also an `operator`', async () => {
    const mutex = (await open()).mutex('key');

    expect(await codeOf(mutex.withLock(() => piped))).to.equal('BAD_OPTION');
    expect(await mutex.withLock(() => lastValueFrom(piped))).to.equal(2);
  });

  it('passes a plain Subject on as its result', async () => {
    expect(await (await open()).mutex('key').withLock(() => subject)).to.equal(subject);
  });
});
