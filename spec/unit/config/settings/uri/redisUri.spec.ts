import { expect } from 'chai';
import { addressOf, formatHostAndPort } from '../../../../../lib/config/MasterEndpoint';
import { parseUri, type RedisUri } from '../../../../../lib/config/settings/uri/redisUri';
import { configMessageOf } from '../../../../support/configErrorOf';
import { useWording } from '../../../../support/wording';

const expectWording = useWording(__filename);
const locationOf = (target: RedisUri['target']): string =>
  target.kind === 'slot' ? target.cluster.nodes.map(formatHostAndPort).join() : addressOf(target);

const partsOf = (uri: string): unknown => {
  const { target, db, credentials, tls } = parseUri('uri', uri);
  const location = target.kind === 'tcp' ? [target.host, target.port] : [locationOf(target)];
  return [...location, db, credentials.username, credentials.password?.reveal() ?? null, tls];
};

describe('A URI', () => {
  const good: [uri: string, parts: unknown[]][] = [
    ['redis://a', ['a', 6379, null, null, null, false]],
    ['redis://a/', ['a', 6379, null, null, null, false]],
    ['rediss://u:p@a:2/3?family=0', ['a', 2, 3, 'u', 'p', true]],
    ['redis://a/1/?', ['a', 6379, 1, null, null, false]],
    ['redis://a/03?db=3&protocol=2&ssl=false', ['a', 6379, 3, null, null, false]],
    ['rediss://a/?ssl=True&db=0', ['a', 6379, 0, null, null, true]],
    ['redis+sentinel://a/m/2/', ['m@a:26379', 2, null, null, false]],
    ['unix:///a?', ['/a', null, null, null, false]],
    ['REDIS://A:7000', ['a', 7000, null, null, null, false]],
    ['redis://a:1/0', ['a', 1, 0, null, null, false]],
    ['redis://a:65535/15', ['a', 65535, 15, null, null, false]],
    ['redis://a/2147483647', ['a', 6379, 2147483647, null, null, false]],
    ['rediss://a', ['a', 6379, null, null, null, true]],
    ['redis://u:p@a', ['a', 6379, null, 'u', 'p', false]],
    ['redis://:p@a', ['a', 6379, null, null, 'p', false]],
    ['redis://u@a', ['a', 6379, null, 'u', null, false]],
    ['redis://u:@a', ['a', 6379, null, 'u', null, false]],
    ['redis://@a', ['a', 6379, null, null, null, false]],
    ['redis://u%40x:p%3A%2F%3F%23%40%25@a:2/3', ['a', 2, 3, 'u@x', 'p:/?#@%', false]],
    ['redis://:p:q@a', ['a', 6379, null, null, 'p:q', false]],
    ['redis://:p,q;r@a', ['a', 6379, null, null, 'p,q;r', false]],
    ['redis://[::1]', ['::1', 6379, null, null, null, false]],
    ['rediss://u:p@[fe80::1]:7/1', ['fe80::1', 7, 1, 'u', 'p', true]],
    ['unix:///var/run/redis.sock', ['/var/run/redis.sock', null, null, null, false]],
    ['unix:///a%20b?db=2', ['/a b', 2, null, null, false]],
    ['unix://u:p%2F@/a.sock?db=0', ['/a.sock', 0, 'u', 'p/', false]],
    ['valkey://u:p@a:2/3', ['a', 2, 3, 'u', 'p', false]],
    ['valkeys://a', ['a', 6379, null, null, null, true]],
    ['valkeys-cluster://a,b?ssl_cert_reqs=none', ['a:6379,b:6379', null, null, null, true]],
    ['redis+sentinel://a,b:1/Main', ['Main@a:26379,b:1', null, null, null, false]],
    ['valkeys+sentinel://u:p,q@a, [::1]:1/m/2', ['m@a:26379,[::1]:1', 2, 'u', 'p,q', true]],
    ['redis-cluster://a', ['a:6379', null, null, null, false]],
    ['REDISS-CLUSTER://u:p,%40@A:1, b/0', ['a:1,b:6379', 0, 'u', 'p,@', true]],
  ];
  for (const [uri, expected] of good) {
    it(`is parsed: ${uri}`, () => expect(partsOf(uri)).to.deep.equal(expected));
  }

  const [URI, SENTINEL, HOST, PORT] = ['a bad URI', 'a bad Sentinel URI', 'a bad host', 'a bad port'] as const;
  const bad: [uri: string, cause: string][] = [
    ['hunter2', URI],
    ['u:hunter2@a:1', URI],
    ['//u:hunter2@a', URI],
    ['redis:/a', URI],
    ['redis+sentinel://a', SENTINEL],
    ['redis+sentinel://a/', SENTINEL],
    ['redis+sentinel://a/m/x', SENTINEL],
    ['redis+sentinel://a,/m', SENTINEL],
    ['redis+sentinel://a/m,b:1', SENTINEL],
    ['redis+sentinel://a/m%0Ahunter2', SENTINEL],
    ['redis+sentinel://u:1/hunter2@a/m', SENTINEL],
    ['redis+sentinel://u:hunter2/m', SENTINEL],
    ['redis+sentinel://a/m?sentinel_password=hunter2@', SENTINEL],
    ['redis+sentinel://a/m?sentinel_password=hunter2,', SENTINEL],
    ['redis+sentinel://a/m?sentinel_password=hunter2%', SENTINEL],
    ['redis-sentinel://:hunter2@a#m', SENTINEL],
    ['redis://', URI],
    ['redis:///1', URI],
    ['redis://:hunter2', HOST],
    ['redis://u:hunter2@', URI],
    ['redis://u:hunter2@:1', HOST],
    ['redis://a,b:1', HOST],
    ['redis://a:1,b:2', HOST],
    ['redis://a:1,redis://b:2', URI],
    ['redis://:hunter2@a,b', HOST],
    ['redis://:hunter2@a,:hunter2@b', URI],
    ['redis://:hunter2@a,redis://:hunter2@b', URI],
    ['redis://u:hun/ter2@a', URI],
    ['redis://u:1?hunter2@a', URI],
    ['redis://u:1#hunter2@a', URI],
    ['redis://u:hunter2@hunter2@a', URI],
    ['redis://u:%zzhunter2@a', URI],
    ['redis://u%:hunter2@a', URI],
    ['redis://a:', PORT],
    ['redis://a:0', PORT],
    ['redis://a:65536', PORT],
    ['redis://:hunter2@a:port', PORT],
    ['redis://u:hunter2', PORT],
    ['redis://@a:port', PORT],
    ['redis://[::1', HOST],
    ['redis://[::1]x', HOST],
    ['redis://::1', HOST],
    ['redis://[a]', HOST],
    ['redis://a/x', URI],
    ['redis://a//', URI],
    ['redis://u:1/2/@a', URI],
    ['redis://u:1?db=2@a', URI],
    ['redis://a/-1', URI],
    ['redis://a/1/2', URI],
    ['redis://a/1#hunter2', URI],
    ['redis://a b', URI],
    ['redis://a\n', URI],
    ['unix://a/b', URI],
    ['unix://', URI],
    ['unix:///', URI],
    ['unix:///a?db=x', URI],
    ['unix:///a?db=', URI],
    ['unix:///a?password=hunter2', URI],
    ['unix:///a#x', URI],
    ['unix:///a%', URI],
  ];
  for (const [uri, cause] of bad) {
    it(`is rejected without being quoted in the error: ${JSON.stringify(uri)}`, async () => {
      const message = await configMessageOf(() => parseUri('connection.uri', uri));
      expectWording(message.split('. ')[0], cause).to.include('connection.uri');
    });
  }
});
