import { expect } from 'chai';
import { parseConfig } from '../../../../../lib/config/LockConfig';
import { configMessageOf } from '../../../../support/configErrorOf';
import { useWording } from '../../../../support/wording';

const expectWording = useWording(__filename);

describe('A URI in the form of another client', () => {
  const [SENTINEL, CLUSTER, SERVER] = ['redis+sentinel://', 'redis-cluster://', 'redis://'] as const;
  const uris: [uri: string, form: string][] = [
    ['redis-sentinel://a/0#name', SENTINEL],
    ['redis-sentinel://a,b,c/0#name', SENTINEL],
    ['REDISS-SENTINEL://hunter2@a:1, b:1/0#name', SENTINEL],
    ['sentinel://:hunter2@a:1,b:1,c:1/name', SENTINEL],
    ['sentinel://:hunter2@a:1;sentinel://:hunter2@b:1', SENTINEL],
    ['redis+cluster://a', CLUSTER],
    ['rediss+cluster://:hunter2@a:1,b:1,c:1', CLUSTER],
    ['cluster://a,b', CLUSTER],
    ['redis+tls://u:hunter2@a', SERVER],
    ['redis-socket://hunter2@/run/redis.sock', SERVER],
    ['tcp://a:1', SERVER],
  ];
  for (const [uri, form] of uris) {
    it(`gets an error that shows the form ${form}, and no other advice: ${uri}`, async () => {
      for (const config of [uri, [uri], { connections: uri }])
        expectWording(await configMessageOf(() => parseConfig(config)), form).to.include(`such as ${form}`);
    });
  }

  it('is named by its own position in a list', async () => {
    const list = 'redis+sentinel://a,b/one,redis-sentinel://c,d#two,redis+sentinel://e,f/three';

    expect(await configMessageOf(() => parseConfig(list))).to.include('connections.1.uri');
  });

  for (const uri of ['a:6379', 'memory://a/b']) {
    it(`is not assumed for ${uri}`, async () => {
      expect(await configMessageOf(() => parseConfig({ connection: { uri } }))).not.to.include('scheme');
    });
  }

  for (const uri of ['redis-cluster:6379', 'redis-sentinel:6379']) {
    it(`is not assumed for the host name in ${uri}`, async () => {
      expect(await configMessageOf(() => parseConfig({ connection: { uri } }))).to.include(`such as ${SERVER}`);
    });
  }

  for (const scheme of ['redis', 'valkeys', 'rediss-cluster', 'redis+sentinel', 'unix']) {
    it(`is not assumed for ${scheme}:// with a password that needs encoding`, async () => {
      expect(await configMessageOf(() => parseConfig(`${scheme}://:#hunter2@a`))).to.include('%23');
    });
  }
});
