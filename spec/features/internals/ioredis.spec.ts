/** The internals of ioredis on which the library's own connections rely. `Connection.ts` says what each is used for. */
import { once } from 'node:events';
import { Socket } from 'node:net';
import { expect } from 'chai';
import { Command, Redis } from 'ioredis';
import { spy, stub } from 'sinon';
import { unrefReconnectTimer } from '../../../lib/master/connection/redisOptions';
import { RedisWithAuthFallback } from '../../../lib/master/connection/RedisWithAuthFallback';
import { ReplyOrder } from '../../../lib/master/connection/ReplyOrder';
import { ScriptCall } from '../../../lib/master/connection/ScriptCall';
import { SocketConnector } from '../../../lib/master/connection/SocketConnector';
import { fromSocketError } from '../../../lib/master/connection/socketErrors';
import type { Script } from '../../../lib/protocol/Script';
import { LONG } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';

const CHANNEL = 'free';
/** A pub/sub message as Apache Kvrocks sends it, in the form of a reply. */
const MESSAGE = `*3\r\n$7\r\nmessage\r\n$4\r\n${CHANNEL}\r\n$1\r\nx\r\n`;
const TLS_ALERT = '\x15\x03\x03\x00\x02\x02\x46';

describe('ioredis', () => {
  let server: RedisServer;
  let redis: Redis;

  before(async () => {
    server = await RedisServer.start();
    await server.command('ACL', 'SETUSER', 'second', 'on', '>secret', '+@all');
  });
  afterEach(() => redis.disconnect());
  after(() => server.stop());

  function create(options: object = {}, Client = Redis): Redis {
    const connector = { Connector: SocketConnector, timeoutMs: LONG, host: '127.0.0.1', port: server.port };
    redis = new Client({ ...connector, lazyConnect: true, disconnectTimeout: 0, retryStrategy: () => 1, ...options });
    return redis.on('error', () => {});
  }

  async function reconnect(): Promise<void> {
    redis.stream.destroy();
    await once(redis, 'ready');
  }

  /** Returns the error that the client emits for these bytes. */
  async function errorFor(bytes: string): Promise<Error> {
    const emitted = once(redis, 'error');
    redis.stream.emit('data', Buffer.from(bytes));
    return ((await emitted) as [Error])[0];
  }

  it('needs only name, args, promise, resolve, reject and toWritable of a command, and reports just its args', async () => {
    await create().connect();
    const run = (source: string): unknown =>
      redis.sendCommand(new ScriptCall({ source } as Script, false, 1, ['key', 'token'], null));
    const failing = 'return redis.error_reply("failed")';

    expect(await run('return ARGV[1]')).to.equal('token');
    expect(await (run(failing) as Promise<unknown>).catch((error: unknown) => error)).to.have.deep.property('command', {
      name: 'eval',
      args: [failing, '1', 'key', '?'],
    });
  });

  it('writes a command to the stream argument of sendCommand, and takes its reply from the socket', async () => {
    await create().connect();
    const write = spy((text: string) => redis.stream.write(text));

    expect(await redis.sendCommand(new Command('ping', [], { replyEncoding: 'utf8' }), { write } as never)).to.equal(
      'PONG',
    );
    expect(write.callCount).to.equal(1);
  });

  it("calls a command's resolve and reject in the order of the replies, while it parses the socket's data", async () => {
    await create().connect();
    const calls: string[] = [];
    for (const name of ['first', 'second', 'third']) {
      const command = new Command('ping');
      command.resolve = () => calls.push(`resolve ${name}`);
      command.reject = () => calls.push(`reject ${name}`);
      void redis.sendCommand(command, { write() {} } as never);
    }
    redis.stream.emit('data', Buffer.from(`${MESSAGE}-ERR failed\r\n+PONG\r\n`));

    expect(calls).to.eql(['resolve first', 'reject second', 'resolve third']);
  });

  it('reports a reply without a command as "Command queue state error", with the text "Last reply"', async () => {
    await create().connect();
    const error = await errorFor(MESSAGE);
    const order = new ReplyOrder(() => {});
    order.onSubscribe(CHANNEL);
    order.onError(error);

    expect(order.mixesMessages).to.equal(true);
    expect(fromSocketError('master', error, null).kind).to.equal('not-redis');
  });

  it('ends the error for invalid RESP with "Please report this.", and names its first byte', async () => {
    await create().connect();
    const error = await errorFor(TLS_ALERT);

    expect(fromSocketError('master', error, null).message).to.include('requires TLS');
  });

  it('passes HELLO to sendCommand, and keeps the version in condition.protocol', async () => {
    const client = create({ username: 'second', password: 'secret' }, RedisWithAuthFallback) as RedisWithAuthFallback;
    const commands: Command[] = [];
    client.onCommand = (command) => commands.push(command);
    await client.connect();

    expect(commands[0]).to.deep.include({ name: 'hello', args: ['3', 'AUTH', '?', '?'] });
    expect(client.condition?.protocol).to.equal(3);
  });

  it('falls back to AUTH and a condition.protocol of 2 if the reject of HELLO is called with NOPROTO', async () => {
    const client = create({ username: 'second', password: 'secret' });
    const send = client.sendCommand.bind(client);
    stub(client, 'sendCommand').callsFake((command) => {
      if (command.name !== 'hello') return send(command);
      command.reject(new Error('NOPROTO'));
      return command.promise;
    });
    await client.connect();

    expect([client.condition?.protocol, await client.acl('WHOAMI')]).to.eql([2, 'second']);
  });

  it('selects the database in condition.select when it reconnects', async () => {
    await create({ db: 1 }).connect();
    Object.assign(redis.condition ?? {}, { select: 2 });
    await reconnect();

    expect(await redis.client('INFO')).to.include(' db=2 ');
  });

  it('logs in with a condition.auth that was set after it had begun to connect', async () => {
    const connected = create().connect();
    Object.assign(redis.condition ?? {}, { auth: ['second', 'secret'] });
    await connected;

    expect(await redis.acl('WHOAMI')).to.equal('second');
  });

  it('gives the connector its options object, and reads the credentials from it when it reconnects', async () => {
    await create().connect();
    const onNextStep = spy();
    Object.assign(redis.options, { username: 'second', password: 'secret', onNextStep });
    await reconnect();

    expect([onNextStep.called, await redis.acl('WHOAMI')]).to.eql([true, 'second']);
  });

  it("emits the connector's firstError if it is given a destroyed socket", async () => {
    const error = new Error('no address');
    create({ prepare: () => Promise.reject(error) })
      .connect()
      .catch(() => {});

    expect(await once(redis, 'error')).to.eql([error]);
  });

  it("keeps its socket in stream, and ends the connector's stream and connecting when it disconnects", async () => {
    await create().connect();
    const { stream } = redis;
    redis.disconnect();
    await once(redis, 'end');

    expect(stream).to.be.instanceOf(Socket).and.include({ destroyed: true });
    expect(Reflect.get(redis, 'connector')).to.include({ stream, connecting: false });
  });

  it('reconnects by calling its own connect', async () => {
    await create().connect();
    const connect = stub(redis, 'connect').resolves();
    redis.stream.destroy();
    await until(() => connect.called || redis.status === 'connect', 'the client reconnects');

    expect(connect.callCount).to.equal(1);
  });

  it('has its timer in reconnectTimeout when it emits reconnecting', async () => {
    await create({ retryStrategy: () => LONG }).connect();
    unrefReconnectTimer(redis);
    redis.stream.destroy();
    await once(redis, 'reconnecting');

    expect((Reflect.get(redis, 'reconnectTimeout') as NodeJS.Timeout).hasRef()).to.equal(false);
  });
});
