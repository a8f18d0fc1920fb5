/** Runs the table of each Lua script on one real server, where no quorum can hide the script's mistake. */
import { SCRIPT_NAMES, TABLES } from './scriptTables';
import { TableServer } from './TableServer';

describe('The script', () => {
  let server: TableServer;
  before(async () => {
    server = await TableServer.start();
  });
  after(() => server.stop());

  for (const name of SCRIPT_NAMES) {
    describe(`${name}.lua`, () => {
      for (const row of TABLES[name]) it(row.rule, () => server.check(name, row));
    });
  }
});
