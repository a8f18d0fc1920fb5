import { serverBinary } from '../support/masterSource';

/** The path of `redis-cli` or `valkey-cli`, which is installed beside the server. */
export const redisCli = async (): Promise<string> => (await serverBinary()).replace(/server$/, 'cli');
