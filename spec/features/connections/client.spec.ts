import { tracingChannel } from 'node:diagnostics_channel';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { spy } from 'sinon';
import { RedisWithAuthFallback } from '../../../lib/master/connection/RedisWithAuthFallback';
import { defineScript } from '../../../lib/protocol/Script';
import { ScriptCall } from '../../../lib/master/connection/ScriptCall';
import { HostileMaster } from '../../support/HostileMaster';
import { RedisServer } from '../../support/RedisServer';

const HELLO_REJECTED = Buffer.from(
  "-NOPERM this user has no permissions to run the 'hello' command or its subcommand\r\n",
);

describe('The client of a master', () => {
  let server: RedisServer;
  let client: RedisWithAuthFallback | undefined;

  before(async () => {
    server = await RedisServer.start();
    await server.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '&*', '+@all');
  });
  afterEach(() => client?.disconnect());
  after(() => server.stop());

  const connect = async (port: number, credentials: object = {}): Promise<RedisWithAuthFallback> => {
    const defaults = { disableClientInfo: true, enableReadyCheck: false, lazyConnect: true, retryStrategy: () => null };
    client = new RedisWithAuthFallback({ host: '127.0.0.1', port, db: 1, ...defaults, ...credentials });
    client.on('error', () => {});
    await client.connect();
    return client;
  };

  it('authenticates with AUTH if HELLO is rejected before authentication', async () => {
    let isLoggedIn = false;
    const interceptor = await HostileMaster.start((command) => {
      isLoggedIn ||= command === 'AUTH';
      return command === 'HELLO' && !isLoggedIn ? HELLO_REJECTED : null;
    }, server.port);
    try {
      const redis = await connect(interceptor.port, { username: 'app', password: 'secret' });

      expect(await redis.call('ACL', 'WHOAMI')).to.equal('app');
      expect(await redis.client('INFO')).to.match(/ db=1 .* resp=3/);
      expect(
        redis.condition?.protocol,
        'the protocol version, which determines whether waiters can be notified',
      ).to.equal(3);
    } finally {
      client?.disconnect();
      await interceptor.stop();
    }
  });

  it('falls back to RESP2 if HELLO is also rejected after authentication', async () => {
    const interceptor = await HostileMaster.start(
      (command) => (command === 'HELLO' ? HELLO_REJECTED : null),
      server.port,
    );
    try {
      const redis = await connect(interceptor.port, { username: 'app', password: 'secret' });

      expect(await redis.call('ACL', 'WHOAMI')).to.equal('app');
      expect(redis.condition?.protocol).to.equal(2);
    } finally {
      client?.disconnect();
      await interceptor.stop();
    }
  });

  it('hides the credentials in HELLO from tracing tools that wrap sendCommand', async () => {
    const sendCommand = spy(Redis.prototype, 'sendCommand');
    try {
      const redis = await connect(server.port, { username: 'app', password: 'secret' });
      const hello = sendCommand.args.find(([{ name }]) => name === 'hello');

      expect(hello?.[0].args).to.eql(['3', 'AUTH', '?', '?']);
      expect(await redis.call('ACL', 'WHOAMI')).to.equal('app');
    } finally {
      sendCommand.restore();
    }
  });

  it('exposes the keys of a script to tracing tools, but not its lock tokens', async () => {
    const seen: unknown[] = [];
    const record = (context: object): void => void seen.push(structuredClone(context));
    const channel = tracingChannel('ioredis:command');
    const listeners = { start: record, end: record, asyncStart: record, asyncEnd: record, error: record };
    const redis = await connect(server.port);
    channel.subscribe(listeners);
    try {
      const source = 'return {KEYS[1], ARGV[1], ARGV[2]}';
      const returning = { ...defineScript(source, { returnsTokens: true }), sha: 'unknown' };
      const run = (useEvalsha: boolean): Promise<unknown> => {
        const call = new ScriptCall(returning, useEvalsha, 1, ['order', 'a-token', 'ä'], null);
        return call.unmaskReply(redis.sendCommand(call) as Promise<unknown>);
      };
      expect(await run(false)).to.eql(['order', 'a-token', 'ä']);
      const error = await run(true).catch((thrown: unknown) => thrown);
      expect(JSON.stringify(error)).to.include('order').and.not.to.include('a-token');
    } finally {
      channel.unsubscribe(listeners);
    }
    expect(JSON.stringify(seen)).to.include('order').and.not.to.include('a-token');
  });
});
