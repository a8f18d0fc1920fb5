/**
 * Reports credentials and certificates that cannot be reloaded. A connection then goes on with the previous ones, so
 * without a warning, nobody would notice until those expire, and the server's error would not name the cause.
 */
import { loggableError } from '../../contract/loggableError';

export type Warn = (message: string) => void;

/**
 * Wraps a reload, which still rejects if it fails. It warns of the first failure, and of another only after a success,
 * because every attempt to reconnect may reload.
 *
 * @param subject what is reloaded, in the plural
 */
export function warnIfReloadFails<T>(reload: () => Promise<T>, subject: string, warn: Warn): () => Promise<T> {
  let isFailing = false;
  return async () => {
    try {
      const reloaded = await reload();
      isFailing = false;
      return reloaded;
    } catch (error) {
      if (!isFailing)
        warn(`The ${subject} could not be reloaded, so the previous ones stay in use: ${loggableError(error).message}`);
      isFailing = true;
      throw error;
    }
  };
}
