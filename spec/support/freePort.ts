import { createServer } from 'node:net';
import mocharc from '../../.mocharc.json';

const MIN_PORT = 10_000;
const MAX_PORT = 32_000;
const ATTEMPTS = 50;

/**
 * The number of port ranges, which is one for each Mocha worker. A spec that kills a master restarts it on the same port.
 * If two workers shared a range, the other worker could take that port in the meantime, and the restart would fail.
 */
const PARTS = mocharc.jobs;

let next: number | null = null;

/**
 * A free TCP port on 127.0.0.1.
 *
 * It is below the range for outgoing connections (from 32768 on Linux, 49152 elsewhere). A client that reconnects to a
 * dead master on a port in that range may get the same port for itself, and would then be connected to itself.
 *
 * Each port is returned once before any is returned again, so that a server can stop and use its port again later.
 */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const port = nextPort();
    if (await isFree(port)) return port;
  }
  throw new Error(`no free port found between ${MIN_PORT} and ${MAX_PORT}`);
}

function nextPort(): number {
  const size = Math.floor((MAX_PORT - MIN_PORT) / PARTS);
  const first = MIN_PORT + (Number(process.env.MOCHA_WORKER_ID ?? 0) % PARTS) * size;
  // Parallel runs start at different ports.
  next = next === null ? first + Math.floor(Math.random() * size) : first + ((next + 1 - first) % size);
  return next;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
