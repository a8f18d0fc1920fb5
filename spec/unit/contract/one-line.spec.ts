import { expect } from 'chai';
import { RedisLock, resetMemoryLocks } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';
import { MasterError } from '../../../lib/protocol/errors';

const TEXT = 'a\nb\u0085c\u2028d\u2029e';
const ESCAPED = /a\\(?:n|u000a)b\\u0085c\\u2028d\\u2029e/;

describe('Text with line breaks of every kind', () => {
  let lock: RedisLock;
  let lines: string[];
  beforeEach(() => {
    lines = [];
    const log = (line: string): void => void lines.push(line);
    const config = { connections: { [TEXT]: 'memory://one-line' }, descriptor: `g:lock:redis:${TEXT}:1.0` };
    lock = new RedisLock(config, { logger: { warn: log, info: log, debug: log } });
  });
  afterEach(async () => {
    await lock.close();
    resetMemoryLocks();
  });

  const calls: Readonly<Record<string, () => unknown>> = {
    'a key': async () => {
      await lock.mutex(TEXT).acquire();
      await lock.mutex(TEXT).acquire({ timeout: 1 });
    },
    'the name of a connection': () => parseConfig({ connections: { [TEXT]: { port: 1 } } }),
    'the name of a duplicate connection': () =>
      new RedisLock({ connections: { [TEXT]: 'redis://127.0.0.1:1', b: 'redis://127.0.0.1:1' } }).open(),
    'the reply of a master': () => Promise.reject(new MasterError('a:1', 'foreign-key', TEXT)),
  };
  for (const [title, call] of Object.entries(calls)) {
    it(`is escaped in an error about ${title}`, async () => {
      const error = await Promise.resolve()
        .then(call)
        .catch((thrown: unknown) => thrown);
      expect((error as Error).message).to.match(ESCAPED);
    });
  }

  it('is escaped in log lines, as a key and as the name of a lock or a connection', async () => {
    await lock.mutex(TEXT).acquire();
    await lock.forceRelease(TEXT);
    expect(lines.join()).to.match(ESCAPED);
    expect(lines.join()).not.to.match(/[\p{Cc}\u2028\u2029]/u);
  });
});
