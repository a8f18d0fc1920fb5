import { Console } from 'node:console';
import { PassThrough } from 'node:stream';
import { expect } from 'chai';
import sinon from 'sinon';
import { Context, Descriptor, LogLevel, RedisLock, References } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';
import { codeOf } from '../../support/codeOf';

/** Like pino and winston, this logger needs its `this`. */
class Recorder {
  readonly calls: [level: string, ...args: unknown[]][] = [];

  error(...args: unknown[]): void {
    this.calls.push(['error', ...args]);
  }
  warn(...args: unknown[]): void {
    this.calls.push(['warn', ...args]);
  }
  info(...args: unknown[]): void {
    this.calls.push(['info', ...args]);
  }
  debug(...args: unknown[]): void {
    this.calls.push(['debug', ...args]);
  }
  trace(...args: unknown[]): void {
    this.calls.push(['trace', ...args]);
  }

  textAt(level: string): string {
    return this.calls.filter((call) => call[0] === level).join('\n');
  }
}

describe('The logger option', () => {
  const uri = 'memory://log-messages';
  /** Causes a warning when the lock opens. */
  const unknown = { colour: 'red' };
  afterEach(() => sinon.restore());

  async function use(lock: RedisLock): Promise<void> {
    try {
      await lock.mutex('orders/17').withLock(async () => {});
    } finally {
      await lock.close(null);
    }
  }

  const forms: Readonly<Record<string, (logger: Recorder) => RedisLock>> = {
    'the second argument': (logger) => new RedisLock({ uri, ...unknown }, { logger }),
    'the options section': (logger) => new RedisLock({ uri, ...unknown, options: { logger } }),
    'the top level': (logger) => new RedisLock({ uri, ...unknown, logger }),
  };
  for (const [title, create] of Object.entries(forms)) {
    it(`receives the warnings instead of the process when it is in ${title}`, async () => {
      const emitWarning = sinon.stub(process, 'emitWarning');
      const logger = new Recorder();
      await use(create(logger));

      expect(logger.textAt('warn')).to.include('colour').and.not.include('logger ');
      expect(logger.textAt('info')).to.include(uri);
      expect(logger.textAt('trace')).to.equal('');
      for (const [, ...args] of logger.calls) expect(args.map((arg) => typeof arg)).to.deep.equal(['string']);
      expect(emitWarning.callCount).to.equal(0);
    });
  }

  it('receives the cause of a failure in the message, because pino drops a second argument', async () => {
    const logger = new Recorder();
    const error = await new RedisLock({}, { logger }).open(null).catch((thrown: Error) => thrown);

    expect(logger.textAt('error')).to.include((error as Error).message);
  });

  it('may be a console', async () => {
    const stderr = new PassThrough();
    await use(new RedisLock({ uri, ...unknown }, { logger: new Console(new PassThrough(), stderr) }));

    expect(String(stderr.read())).to.include('colour').and.not.include('Trace');
  });

  it('needs only a warn method, and cannot make a call fail', async () => {
    const warn = sinon.stub().throws(new Error('The disk is full'));
    await use(new RedisLock({ uri, ...unknown }, { logger: { warn } }));

    expect(warn.calledWithMatch('colour')).to.equal(true);
  });

  it('may be a Pip.Services logger, which gets a context first', async () => {
    const logger = Object.assign(new Recorder(), { log() {}, fatal() {}, getLevel() {}, setLevel() {} });
    await use(new RedisLock({ uri, ...unknown }, { logger }));

    expect(logger.calls[0]?.[1]).to.be.instanceOf(Context);
    expect(logger.textAt('warn')).to.include('colour');
  });

  describe('with the level of a Pip.Services logger', () => {
    /** Like the framework's loggers for Elasticsearch, Datadog and Fluentd, it stores whatever it is given. */
    const loggerAt = (level: LogLevel) =>
      Object.assign(new Recorder(), { log() {}, fatal() {}, getLevel: (): LogLevel => level, setLevel() {} });
    const compositeOf = (...loggers: readonly object[]) =>
      Object.assign(loggerAt(LogLevel.Info), { _loggers: loggers });

    async function levelsGivenTo(logger: Recorder): Promise<readonly string[]> {
      const lock = new RedisLock({ uri, ...unknown });
      lock.setReferences(References.fromTuples(new Descriptor('app', 'logger', 'test', 'default', '1.0'), logger));
      const lease = await lock.mutex('busy').acquire();
      await codeOf(lock.mutex('busy').acquire({ timeout: 1 }));
      await lease.release();
      await lock.close();
      return ['warn', 'info', 'debug', 'trace'].filter((level) => logger.textAt(level) !== '');
    }

    it('gets every line if its getLevel is a stub that throws', async () => {
      const getLevel = (): never => {
        throw new Error('Method not implemented.');
      };
      const logger = Object.assign(loggerAt(LogLevel.None), { getLevel });
      expect(await levelsGivenTo(logger)).to.deep.equal(['warn', 'info', 'debug', 'trace']);
    });

    for (const [name, levels] of [
      ['Error', []],
      ['Warn', ['warn']],
      ['Info', ['warn', 'info']],
      ['Debug', ['warn', 'info', 'debug']],
      ['Trace', ['warn', 'info', 'debug', 'trace']],
    ] as const) {
      it(`gets no line beyond ${name}`, async () => {
        expect(await levelsGivenTo(loggerAt(LogLevel[name]))).to.deep.equal(levels);
      });

      it(`gets the same lines through a CompositeLogger whose most detailed logger has ${name}`, async () => {
        const composite = compositeOf(loggerAt(LogLevel.None), compositeOf(loggerAt(LogLevel[name])));

        expect(await levelsGivenTo(composite)).to.deep.equal(levels);
      });
    }

    it('gets every line if it reports no level', async () => {
      expect(await levelsGivenTo(new Recorder())).to.deep.equal(['warn', 'info', 'debug', 'trace']);
    });

    it('follows a later change of the level', async () => {
      const logger = loggerAt(LogLevel.None);
      const lock = new RedisLock(uri, { logger });
      await lock.mutex('early').withLock(() => {});
      logger.getLevel = () => LogLevel.Trace;
      await lock.mutex('late').withLock(() => {});
      await lock.close();

      expect(logger.textAt('trace')).to.include('late').and.not.include('early');
    });
  });

  it('does not replace the loggers in the references', async () => {
    const [logger, referenced] = [new Recorder(), new Recorder()];
    const lock = new RedisLock({ uri, ...unknown }, { logger });
    lock.setReferences(References.fromTuples(new Descriptor('app', 'logger', 'test', 'default', '1.0'), referenced));
    await use(lock);

    for (const each of [logger, referenced]) expect(each.textAt('warn')).to.include('colour');
  });

  it('causes advice if it is not a logger', () => {
    expect(parseConfig(uri, { logger: 'console' }).warnings.join()).to.include('warn method');
    expect(() => parseConfig(uri, { logger: () => {} })).to.throw('warn method');
  });
});
