import { MessageChannel } from 'node:worker_threads';

/** Resolves in the next turn of the event loop. It uses a message port, because fake timers replace `setImmediate`. */
export function nextTurn(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  port2.postMessage(null);
  return new Promise((resolve) => {
    port1.once('message', () => {
      port1.close();
      resolve();
    });
  });
}
