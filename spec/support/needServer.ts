/**
 * `npm run server`: prints the path of the server that the specs use, after unpacking one if necessary. The commands that run
 * whole tiers of specs run it first. A missing server is then reported once, and not as hundreds of failed specs.
 */
import { serverBinary } from './masterSource';

serverBinary().then(console.log, (error: Error) => {
  console.error(error.message);
  process.exitCode = 1;
});
