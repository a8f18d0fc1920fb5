/** Clients that never leave their keep-alive connection idle, as a busy proxy does. */
import { Agent, get } from 'node:http';

/**
 * Sends one request after another on a connection of its own, until the server refuses to reconnect.
 *
 * @param onResponse receives the status of each response
 */
export async function keepRequesting(port: number, path: string, onResponse: (status: number) => void): Promise<void> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const request = (): Promise<boolean> =>
    new Promise((resolve) => {
      get({ host: '127.0.0.1', port, path, agent }, (response) => {
        onResponse(response.statusCode ?? 0);
        response.resume().on('end', () => resolve(true));
      }).on('error', () => resolve(false));
    });
  // With two callers, the next request is always waiting for the connection.
  const repeat = async (): Promise<void> => {
    while (await request());
  };
  await Promise.all([repeat(), repeat()]);
  agent.destroy();
}
