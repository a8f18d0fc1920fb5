import { flushLog, log } from '../../../lib/cli/log';

// Run by log.spec.ts. The first line fills the pipe, which the spec is not reading yet.
log('x'.repeat(100_000));
for (let line = 1; line <= 150; line += 1) log(`line ${line}`);
process.stdout.write('queued\n');
process.stdin.once('data', () => {
  // The spec has resumed reading.
  setTimeout(() => {
    log('the last line');
    void flushLog().then(() => process.stdin.destroy());
  }, 0);
});
