import { type LockConfig, parseConfig } from '../../../lib/config/LockConfig';
import { readFile } from '../cli/readFile';

/** Parses a file with this content, as `redlock --config` does. */
export const parseFile = (content: string | Uint8Array): LockConfig => parseConfig(readFile(content));
