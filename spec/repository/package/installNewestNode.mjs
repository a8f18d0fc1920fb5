/** For `.ci/run`: installs the newest Node.js into a new folder, and prints the directory to put on the PATH. */
import { dirname, resolve } from 'node:path';
import { NEWEST_NODE, runtimeOf } from './runtimeBuilds.mjs';
import { install } from './tarball.mjs';

const [folder] = process.argv.slice(2);
const { dependency, binary } = runtimeOf(NEWEST_NODE);
install(folder, '--ignore-scripts', dependency);
console.log(dirname(resolve(folder, 'node_modules', ...binary)));
