/**
 * Runs the contract and the deadline of a shutdown on one runtime, against three new masters.
 *
 * Arguments: the runtime and its version (such as `bun@1` or `bun@1.5.0`), the working directory, and the command that
 * starts the runtime.
 */
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { checkDeadline } from './checkDeadline';
import { followContract } from './followContract';

async function runContract(requested: string, folder: string, command: readonly string[]): Promise<void> {
  const masters = await startMasters(3);
  try {
    const [first] = masters as readonly [Master];
    const { lines, failure } = await followContract(
      folder,
      [...command, 'contract.mjs'],
      first,
      masters.map(({ uri }) => uri),
    );
    const [version = 'a runtime that printed nothing'] = lines;
    console.log(version);
    if (failure !== null) throw new Error(`${version}: ${failure}`);
    if (!`${version}.`.startsWith(requested === 'node' ? 'node ' : `${requested.replace('@', ' ')}.`))
      throw new Error(`${version} ran instead of ${requested}`);
    await checkDeadline(folder, command, masters);
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}

const [requested = '', folder = '', ...command] = process.argv.slice(2);
runContract(requested, folder, command).catch((error: Error) => {
  console.error(error.message);
  process.exitCode = 1;
});
