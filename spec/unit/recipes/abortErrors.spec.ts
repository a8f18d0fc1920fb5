import { expect } from 'chai';
import { AbortError } from 'redis';
import { campaign, type Leadership } from '../../../lib';
import { useLocks } from '../../support/locks';

type ErrorFor = (signal: Leadership['signal']) => unknown;

const errorWith = (message: string, fields: object = {}): Error => Object.assign(new Error(message), fields);
const axiosError = (signal: unknown, message = 'canceled'): Error =>
  errorWith(message, { name: 'CanceledError', code: 'ERR_CANCELED', config: { signal } });
const timeout = new DOMException('The operation was aborted due to timeout', 'TimeoutError');

/** The error of `redis` is the real one. The others have the fields of the errors of axios 1, execa 9, openai 6 and the S3 client 3. */
const ABORTS: Readonly<Record<string, ErrorFor>> = {
  axios: (signal) => axiosError(signal),
  'axios with its fetch adapter': (signal) => axiosError(signal, 'the message of the reason'),
  'axios with a controller that follows the signal': (signal) => axiosError(AbortSignal.abort(signal.reason)),
  execa: (signal) =>
    errorWith('Command was canceled: sleep 5', { name: 'ExecaError', cause: signal.reason as unknown }),
  redis: () => new AbortError(),
  openai: () => errorWith('Request was aborted.'),
  'the body of an S3 download': () => errorWith('aborted', { code: 'ECONNRESET' }),
};

const FAILURES: Readonly<Record<string, ErrorFor>> = {
  'a failed clean-up': () => errorWith('The consumer has not stopped', { cause: errorWith('aborted') }),
  'a timeout of fetch': () => timeout,
  'a timeout of axios': () => axiosError(AbortSignal.abort(timeout)),
  'an axios request that its own controller ends': () => axiosError(AbortSignal.abort()),
  'a failed clean-up that is reported together with the abort': ({ reason }) =>
    new AggregateError([reason, errorWith('The consumer has not stopped')], 'failed', { cause: reason }),
  'an abort whose cause is a timeout': () => errorWith('aborted', { cause: timeout }),
  'a statement that the database cancels': () => errorWith('canceling statement due to statement timeout'),
  'a transaction that the database aborts': () => errorWith('current transaction is aborted'),
  'another error whose message is that of redis': () => errorWith(new AbortError().message),
  'a value that is not an error': () => null,
};

describe('A campaign whose leader throws', () => {
  const locks = useLocks();

  /** Returns how the campaign ends if it is stopped while it leads, and `lead` then throws. */
  function endOf(errorFor: ErrorFor, stopsFirst = true, reason?: unknown): Promise<string> {
    const stop = new AbortController();
    const lead = ({ signal }: Leadership): never => {
      if (stopsFirst) stop.abort(reason);
      throw errorFor(signal);
    };
    const mutex = locks.create({ connections: 'memory://abort-errors' }).mutex('leader');
    return campaign(mutex, lead, stop.signal).then(
      () => 'resolved',
      () => 'rejected',
    );
  }

  for (const [source, errorFor] of Object.entries(ABORTS)) {
    it(`ignores the abort error of ${source}, but only after the signal has fired`, async () => {
      expect([await endOf(errorFor), await endOf(errorFor, false)]).to.eql(['resolved', 'rejected']);
    });
  }

  it('ignores the abort error of axios if the campaign itself was stopped by a timeout', async () => {
    expect(await endOf(axiosError, true, timeout)).to.equal('resolved');
  });

  for (const [failure, errorFor] of Object.entries(FAILURES)) {
    it(`rejects after ${failure}, although the signal has fired`, async () => {
      expect(await endOf(errorFor)).to.equal('rejected');
    });
  }
});
