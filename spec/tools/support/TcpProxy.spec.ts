import { expect } from 'chai';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { useFakeTimers } from 'sinon';
import { MasterConnection, sendCommand } from '../../support/MasterConnection';
import { freePort } from '../../support/freePort';
import { encodeCommand } from '../../support/resp';
import { startMasters } from '../../support/masters';
import type { Master } from '../../support/Master';
import { TcpProxy } from '../../support/TcpProxy';
import { until } from '../../support/until';

describe('TcpProxy', () => {
  let master: Master;
  let proxy: TcpProxy;
  let client: MasterConnection;

  const endpoint = () => ({ host: '127.0.0.1', port: proxy.port });

  /** Sends an ECHO for each text, and returns an array that fills with the replies as they arrive. */
  function collect(...commands: readonly string[]): unknown[] {
    const replies: unknown[] = [];
    for (const text of commands)
      client.call('ECHO', text).then(
        (reply) => replies.push(reply),
        () => undefined,
      );
    return replies;
  }

  async function masterHas(key: string): Promise<boolean> {
    return (await master.command('EXISTS', key)) === 1;
  }

  before(async () => {
    [master] = (await startMasters(1)) as [Master];
  });
  after(() => master.stop());

  beforeEach(async () => {
    await master.command('FLUSHALL');
    proxy = await TcpProxy.start(master.port, master.host);
    client = await MasterConnection.open(endpoint());
    await client.call('PING');
  });
  afterEach(async () => {
    client.close();
    await proxy.close();
  });

  it('passes bytes in both directions', async () => {
    const text = 'x'.repeat(200_000);
    expect(await client.call('ECHO', text)).to.equal(text);
  });

  it('counts its clients', async () => {
    expect(proxy.connections).to.equal(1);
    const second = await MasterConnection.open(endpoint());
    await until(() => proxy.connections === 2, 'two clients');
    second.close();
    client.close();
    await until(() => proxy.connections === 0, 'no client');
  });

  it('closes the connection to the master when the client disconnects', async () => {
    const clients = async () =>
      String(await master.command('CLIENT', 'LIST'))
        .trim()
        .split('\n').length;
    expect(await clients()).to.equal(2);
    client.close();
    await until(async () => (await clients()) === 1, 'one client is left');
  });

  it('delays both directions and keeps the order', async () => {
    proxy.delay(40);
    const replies = collect('one', 'two');
    const started = performance.now();
    await client.call('PING');

    expect(performance.now() - started).to.be.at.least(80);
    expect(replies).to.eql(['one', 'two']);
  });

  it('delays each connection by its own time', async () => {
    const times = [0, 60_000];
    proxy.delayEach(() => times.shift() ?? 0);
    const held = await MasterConnection.open(endpoint());
    const reply = held.call('PING');
    expect(await client.call('PING')).to.equal('PONG');
    expect(await Promise.race([reply, client.call('ECHO', 'first')])).to.equal('first');
    proxy.pass();

    expect(await reply).to.equal('PONG');
    held.close();
  });

  it('passes delayed bytes before new ones', async () => {
    proxy.delay(60_000);
    const replies = collect('one');
    expect(await failure(sendCommand(endpoint(), ['PING'], 50))).to.have.property('code', 'ETIMEDOUT');
    proxy.pass();
    await client.call('PING');

    expect(replies).to.eql(['one']);
  });

  it('holds bytes in both directions and releases them in order', async () => {
    proxy.hold();
    const replies = collect('one', 'two');
    expect(await failure(sendCommand(endpoint(), ['PING'], 50))).to.have.property('code', 'ETIMEDOUT');
    expect(replies).to.eql([]);

    proxy.release();
    await client.call('PING');
    expect(replies).to.eql(['one', 'two']);
  });

  it('can hold only requests, while replies pass', async () => {
    const popped = client.call('BLPOP', 'queue', 0);
    await until(
      async () => /^blocked_clients:1\r$/m.test(String(await master.command('INFO', 'clients'))),
      'the client is blocked',
    );
    proxy.hold('up');
    await master.command('RPUSH', 'queue', 'item');
    expect(await popped).to.eql(['queue', 'item']);

    const set = client.call('SET', 'key', 'value');
    expect(await failure(sendCommand(endpoint(), ['PING'], 50))).to.have.property('code', 'ETIMEDOUT');
    expect(await masterHas('key')).to.equal(false);

    proxy.release();
    expect(await set).to.equal('OK');
  });

  it('can hold only replies, while requests pass', async () => {
    proxy.hold('down');
    const replies: unknown[] = [];
    const set = client.call('SET', 'key', 'value').then((reply) => replies.push(reply));
    await until(() => masterHas('key'), 'the master has the key');
    expect(replies).to.eql([]);

    proxy.release();
    await set;
    expect(replies).to.eql(['OK']);
  });

  it('delivers a held request after its client has disconnected', async () => {
    proxy.hold('up');
    client.call('SET', 'late', 'value').catch(() => undefined);
    await failure(sendCommand(endpoint(), ['PING'], 50));
    client.close();
    await until(() => proxy.connections === 0, 'the client has gone');
    expect(await masterHas('late')).to.equal(false);

    proxy.release();
    await until(() => masterHas('late'), 'the request arrives');
  });

  it('drops bytes, including held ones, and keeps the connection', async () => {
    proxy.hold('up');
    const lost = client.call('SET', 'held', 'value').catch(() => 'lost');
    await failure(sendCommand(endpoint(), ['PING'], 50));
    proxy.drop();
    client.call('SET', 'dropped', 'value').catch(() => undefined);
    await failure(sendCommand(endpoint(), ['PING'], 50));
    proxy.pass();

    // Replies are matched by order, so the client takes this PONG as the reply to the dropped request.
    client.call('PING').catch(() => undefined);
    expect(await lost).to.equal('PONG');
    expect(await master.command('DBSIZE')).to.equal(0);
    expect(client.isClosed).to.equal(false);
  });

  it('can send replies byte by byte', async () => {
    const clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const socket = connect(endpoint());
    const arrived: string[] = [];
    try {
      proxy.trickle(5);
      socket.on('data', (bytes: Buffer) => arrived.push(bytes.toString()));
      socket.write(encodeCommand(['ECHO', 'abcd']));
      await once(socket, 'data');
      for (const byte of '4\r\nabcd\r\n') {
        const count = arrived.length;
        clock.tick(4);
        // Any bytes that the proxy has already sent arrive before the reply to this command.
        await master.command('PING');
        expect(arrived).to.have.length(count);
        clock.tick(1);
        await once(socket, 'data');
        expect(arrived.slice(count)).to.eql([byte]);
      }
      expect(arrived[0]).to.equal('$');
    } finally {
      clock.restore();
      socket.destroy();
    }

    proxy.trickle(60_000);
    const replies = collect('one', 'two');
    proxy.pass();
    await client.call('PING');
    expect(replies).to.eql(['one', 'two']);
  });

  it('resets open connections and accepts new ones', async () => {
    proxy.hold('down');
    const lost = failure(client.call('SET', 'key', 'value'));
    await until(
      () => masterHas('key'),
      'the proxy has read the request (unread bytes would cause a reset even without cut)',
    );
    proxy.cut();
    expect(await lost).to.have.property('code', 'ECONNRESET');

    proxy.pass();
    expect(await sendCommand(endpoint(), ['PING'])).to.equal('PONG');
  });

  it('keeps the client connected when the master side of a half-open connection closes', async () => {
    proxy.halfOpen();
    const replies = collect('one');
    expect(await sendCommand(endpoint(), ['PING'])).to.equal('PONG');
    await until(
      async () => !String(await master.command('CLIENT', 'LIST')).includes('cmd=ping'),
      'the connection is closed',
    );

    expect(replies).to.eql([]);
    expect(client.isClosed).to.equal(false);
    client.close();
    await until(() => proxy.connections === 0, 'the proxy has closed the connection');
  });

  it('can refuse new connections, keep open ones, and accept again on the same port', async () => {
    proxy.refuse();
    expect(await failure(sendCommand(endpoint(), ['PING']))).to.have.property('code', 'ECONNREFUSED');
    expect(await client.call('PING')).to.equal('PONG');

    await proxy.accept();
    expect(await sendCommand(endpoint(), ['PING'])).to.equal('PONG');
  });

  it('disconnects the client when the master disconnects or is not reachable', async () => {
    client.call('QUIT').catch(() => undefined);
    await until(() => client.isClosed, 'the client is disconnected');

    const nowhere = await TcpProxy.start(await freePort());
    const lost = await MasterConnection.open({ host: '127.0.0.1', port: nowhere.port });
    await until(() => lost.isClosed, 'the client is disconnected');
    await nowhere.close();
  });

  it('can be closed in every mode', async () => {
    proxy.hold();
    client.call('PING').catch(() => undefined);
    await proxy.close();
    await proxy.close();

    expect(proxy.connections).to.equal(0);
    await until(() => client.isClosed, 'the client is disconnected');
    expect(await failure(sendCommand(endpoint(), ['PING']))).to.have.property('code', 'ECONNREFUSED');
  });

  describe('in front of a peer that closes only one direction', () => {
    let peer: Server;
    let sockets: Socket[];

    beforeEach(async () => {
      sockets = [];
      peer = createServer({ allowHalfOpen: true }, (socket) => sockets.push(socket));
      peer.listen(0, '127.0.0.1');
      await once(peer, 'listening');
    });
    afterEach(() => {
      for (const socket of sockets) socket.destroy();
      peer.close();
    });

    it('passes the end of a stream after the bytes before it', async () => {
      const { port } = peer.address() as { port: number };
      const slow = await TcpProxy.start(port);
      const connection = await MasterConnection.open({ host: '127.0.0.1', port: slow.port });
      await until(() => sockets.length === 1, 'the peer is connected');
      slow.delay(30);
      const reply = connection.call('PING');
      sockets[0]?.end('+last\r\n');

      expect(await reply).to.equal('last');
      await until(() => connection.isClosed, 'the connection has ended');
      await slow.close();
    });
  });
});

async function failure(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => 'the promise resolved',
    (error: unknown) => error,
  );
}
