import type { Cluster, Worker } from 'node:cluster';

/** An import would slow down the start of every program. */
const loadCluster = (): Cluster => process.getBuiltinModule('node:cluster');

const clusterWorkers = (): readonly Worker[] =>
  Object.values(loadCluster().workers ?? {}).filter((worker) => worker !== undefined);

/**
 * Passes the signal on to the workers of `node:cluster`, if this process has any, and waits for them. A platform
 * signals only the primary, and workers exit as soon as their primary does.
 *
 * @throws Error if a worker has failed, once all of them have exited
 */
export async function stopClusterWorkers(): Promise<void> {
  const running = clusterWorkers().filter((worker) => !worker.isDead());
  await Promise.all(running.map(stopWorker));
  const failures = running
    .filter((worker) => worker.process.exitCode !== 0)
    .map(({ id, process: child }) => `Worker ${id} has ended with ${child.signalCode ?? child.exitCode}`);
  if (failures.length > 0) throw new Error(failures.join('. '));
}

function stopWorker(worker: Worker): Promise<unknown> {
  // On Windows, `kill` ends a process at once, and Ctrl+C reaches the workers anyway.
  if (process.platform !== 'win32') worker.process.kill('SIGTERM');
  return new Promise((resolve) => worker.once('exit', resolve));
}
