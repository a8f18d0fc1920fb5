import { BARE_ARGS } from '../../support/Master';
import { RedisServer } from '../../support/RedisServer';
import { changeSettings, serverConfig } from '../../support/sentinelFiles';

/**
 * Starts a server from examples/redis/server.conf, without its password and persistence. It also accepts writes without
 * a replica, because these specs check that the library leaves an old master by itself, which a rejection would hide.
 */
export function startGroupServer(): Promise<RedisServer> {
  const config = changeSettings(serverConfig('127.0.0.1', null), {
    requirepass: null,
    masterauth: null,
    'min-replicas-to-write': 0,
    // If a spec requires a replica after all, one that a busy machine delays must still count.
    'min-replicas-max-lag': 10,
  });
  return RedisServer.start({ config, args: BARE_ARGS });
}
