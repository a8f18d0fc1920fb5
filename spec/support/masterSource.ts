import { ComposeMaster } from './ComposeMaster';
import { findServerBinary } from './serverBinary';
import { unpackServer } from './unpackServer';

/** Where the masters for this test run come from. */
export type MasterSource =
  | { readonly kind: 'given'; readonly uris: readonly string[] }
  | { readonly kind: 'process' }
  | { readonly kind: 'compose' };

/** The checks for each source, in order. */
export interface SourceProbes {
  /** The value of REDIS_MASTERS. */
  givenMasters(): string | undefined;
  /** The path of a server on the PATH; null if there is none. */
  findServer(): string | null;
  /** Unpacks a server inside the project and returns its path; null on a system other than Debian or Ubuntu. */
  unpackServer(): Promise<string | null>;
  /** Whether Docker Compose and its engine are available. */
  composeAnswers(): Promise<boolean>;
}

/** The error when this machine has no server binary, and none can be unpacked. */
export class NoMastersError extends Error {
  readonly code = 'NO_MASTERS';

  /** @param cause the error of a failed download */
  constructor(cause?: unknown) {
    super(
      `This command needs redis-server or valkey-server on the PATH${cause === undefined ? '' : ', and apt-get could not download one'}. ` +
        'Install either with your package manager, such as "brew install redis" on macOS. On Windows, use WSL.',
      { cause },
    );
  }
}

/**
 * Chooses the first available source: given masters, a server binary, or containers. A binary comes before containers,
 * because many specs need one anyway, and a process starts and dies much sooner than a container.
 *
 * @throws NoMastersError when there is none
 */
export async function chooseMasterSource(probes: SourceProbes = machine): Promise<MasterSource> {
  const uris = (probes.givenMasters() ?? '').split(/[\s,]+/).filter((uri) => uri !== '');
  if (uris.length > 0) return { kind: 'given', uris };
  try {
    await serverBinary(probes);
    return { kind: 'process' };
  } catch (error) {
    if (await probes.composeAnswers()) return { kind: 'compose' };
    throw error;
  }
}

/**
 * The path of a server: the one on the PATH, or else one that is unpacked inside the project.
 *
 * @throws NoMastersError when there is neither
 */
export async function serverBinary(
  probes: Pick<SourceProbes, 'findServer' | 'unpackServer'> = machine,
): Promise<string> {
  const binary =
    probes.findServer() ??
    (await probes.unpackServer().catch((error: unknown) => {
      throw new NoMastersError(error);
    }));
  if (binary === null) throw new NoMastersError();
  return binary;
}

const machine: SourceProbes = {
  givenMasters: () => process.env['REDIS_MASTERS'],
  findServer: findServerBinary,
  unpackServer,
  composeAnswers: () => ComposeMaster.isAvailable(),
};
