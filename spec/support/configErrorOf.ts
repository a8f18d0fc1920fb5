import { type ApplicationException, ConfigException } from 'pip-services4-commons-node';

/** Returns the ConfigException that `action` throws or rejects with. Fails if it succeeds, or throws another error. */
export async function configErrorOf(action: () => unknown): Promise<ApplicationException> {
  try {
    await action();
  } catch (error) {
    if (error instanceof ConfigException) return error;
    throw error;
  }
  throw new Error('Expected a ConfigException, but nothing was thrown');
}
