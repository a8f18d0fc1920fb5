import { serverBinary } from './masterSource';

/** The path of `redis-cli` or `valkey-cli`, which is in the same folder as the server. */
export const redisCli = async (): Promise<string> => (await serverBinary()).replace(/server$/, 'cli');
