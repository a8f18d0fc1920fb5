/**
 * The process behind `DelayedNetwork`: a proxy for each master, which holds back every reply for a fixed time. It has a
 * process of its own because it must block to keep a delay below the 1 ms that Node's timers can resolve.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { DelaySettings, Traffic } from './DelayedNetwork';
import type { Endpoint } from './Endpoint';

/** The longest time for which the process blocks. A request that arrives meanwhile is forwarded that much later. */
const SLICE_MS = 0.1;

const { masters, delayMs } = JSON.parse(process.argv[2] ?? '') as DelaySettings;
const neverNotified = new Int32Array(new SharedArrayBuffer(4));
/** All replies have the same delay, so this queue is in the order in which they are due. */
const held: { readonly dueMs: number; readonly deliver: () => void }[] = [];
/** The traffic of the first master since the latest report. */
let traffic: Traffic = { roundTrips: 0, bytes: 0 };

function deliverDue(): void {
  const waitMs = (held[0]?.dueMs ?? 0) - performance.now();
  if (waitMs > 0) Atomics.wait(neverNotified, 0, 0, Math.min(waitMs, SLICE_MS));
  while ((held[0]?.dueMs ?? Infinity) <= performance.now()) held.shift()?.deliver();
  if (held.length > 0) setImmediate(deliverDue);
}

function hold(deliver: () => void): void {
  if (held.push({ dueMs: performance.now() + delayMs, deliver }) === 1) setImmediate(deliverDue);
}

function link(client: Socket, master: Endpoint): void {
  const server = connect({ ...master, noDelay: true });
  // A request begins a round trip unless it follows another one without a reply in between.
  let isAnswered = true;
  client.on('data', (bytes: Buffer) => {
    server.write(bytes);
    if (master !== masters[0]) return;
    traffic = { roundTrips: traffic.roundTrips + Number(isAnswered), bytes: traffic.bytes + bytes.length };
    isAnswered = false;
  });
  server.on('data', (bytes: Buffer) => {
    hold(() => {
      isAnswered = true;
      client.write(bytes);
    });
  });
  client.on('error', () => {}).on('close', () => server.destroy());
  // The end of the connection must not overtake the last reply, such as the one to QUIT.
  server.on('error', () => {}).on('close', () => hold(() => client.end()));
}

async function listenFor(master: Endpoint): Promise<Endpoint> {
  const host = '127.0.0.1';
  const proxy = createServer({ noDelay: true }, (client) => link(client, master));
  await once(proxy.listen(0, host), 'listening');
  return { host, port: (proxy.address() as AddressInfo).port };
}

process.on('message', () => {
  process.send?.(traffic);
  traffic = { roundTrips: 0, bytes: 0 };
});
process.on('disconnect', () => process.exit());
void Promise.all(masters.map(listenFor)).then((endpoints) => process.send?.(endpoints));
