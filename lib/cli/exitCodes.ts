/** The exit codes that `redlock` uses for its own failures. Scripts depend on them, so they must not change. */

/** 64 to 75 follow `sysexits.h`, and 126 and 127 follow the shell. Otherwise `run` exits with the code of its job. */
export const ExitCode = {
  unexpected: 1,
  usage: 64,
  noQuorum: 69,
  /** Stdout could not be written. `run` never writes to stdout, so this cannot be confused with `lost`. */
  notWritten: 74,
  /** The lock was lost while the job was running. */
  lost: 74,
  /** The lock was still busy at the timeout. */
  held: 75,
  notExecutable: 126,
  notFound: 127,
  /** What a shell reports after SIGPIPE. It cannot be derived from that signal's number, because Windows has none. */
  closedPipe: 141,
} as const;

/** The command line or the configuration file is invalid. The message says what to write instead. */
export class UsageError extends Error {
  readonly code = 'USAGE';
}
