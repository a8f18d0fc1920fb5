import { expect } from 'chai';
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

/** Returns the message of that error. It must have this code, name its setting, and hide the password `hunter2`. */
export async function configMessageOf(action: () => unknown, code: string = 'BAD_CONNECTION'): Promise<string> {
  const error = await configErrorOf(action);
  expect(error.code, error.message).to.equal(code);
  expect(error.message)
    .to.include(error.details.getAsString('key') ?? '')
    .and.not.include('hunter2');
  return error.message;
}
