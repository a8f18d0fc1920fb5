/** A client process. All libraries share its event loop, so a stall of the process affects them alike. */
import { nowMs } from '../clock';
import { WorkerLog } from '../WorkerLog';
import { LIBRARIES, type ClientEvent } from './history';
import { connect } from './libraries';
import { Workload } from './Workload';

/** The parameters of a client process, passed as JSON in its only argument. */
export interface ClientJob {
  readonly index: number;
  /** The addresses of the masters. */
  readonly masters: readonly string[];
  /** The path of the client's log. */
  readonly log: string;
}

const TICK_MS = 50;
const MIN_STALL_MS = 100;

async function main({ index, masters, log: path }: ClientJob): Promise<void> {
  const log = new WorkerLog<ClientEvent>(path);
  const workloads = LIBRARIES.map((library) => {
    const say = (line: string): void => console.log(`${nowMs().toFixed(0)} ${library}: ${line}`);
    return new Workload(index, library, connect(library, masters, say), log, say);
  });
  process.once('SIGTERM', () => {
    void Promise.all(workloads.map((workload) => workload.stop())).then(() => process.exit(0));
  });
  logStalls(index, log);
  await Promise.all(workloads.map((workload) => workload.start()));
  process.send?.('ready');
}

function logStalls(client: number, log: WorkerLog<ClientEvent>): void {
  let dueMs = nowMs() + TICK_MS;
  setInterval(() => {
    const toMs = nowMs();
    if (toMs - dueMs >= MIN_STALL_MS) log.write({ kind: 'stall', client, fromMs: dueMs, toMs });
    dueMs = toMs + TICK_MS;
  }, TICK_MS);
}

// redis-semaphore leaves the rejection of a failed renewal unhandled, which would end the run for all libraries.
process.on('unhandledRejection', (error) => console.error('Unhandled rejection:', error));

void main(JSON.parse(process.argv[2] ?? '') as ClientJob);
