import { spawnSync } from 'node:child_process';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { spy } from 'sinon';
import { closeAll, connectAll } from './contenders';
import type { Endpoint } from './Endpoint';
import { AUTO_PIPELINED, COMPETITORS, type Competitor } from './messages';
import { ordinaryDisk } from './ordinaryDisk';
import { serviceContender } from './serviceContender';
import { ServiceProcess } from './ServiceProcess';
import { openClient } from './waiting';
import { withProductionMasters } from './withMasters';
import { useMasters } from '../support/locks';
import type { Master } from '../support/Master';
import { bundledVersion } from './bundledVersion';

describe("The benchmark's HTTP service", () => {
  const masters = useMasters(1);

  async function scriptCalls(): Promise<number> {
    const info = String(await (masters[0] as Master).command('INFO', 'commandstats'));
    return Number(/cmdstat_evalsha:calls=(\d+)/.exec(info)?.[1]);
  }

  it('has acquired and released one lock for each request that is counted', async () => {
    const service = await ServiceProcess.start({ name: 'redlock auto-pipelined', masters }, 100);
    try {
      const before = await scriptCalls();
      await service.rate(50, 8);

      expect((await scriptCalls()) - before).to.equal(100);
    } finally {
      await service.close();
    }
  });

  async function sendsPipelines(name: Competitor): Promise<boolean> {
    const contender = await serviceContender({ name, masters });
    const pipeline = spy(Redis.prototype, 'pipeline');
    try {
      await contender.pair('key');
      return pipeline.called;
    } finally {
      pipeline.restore();
      await contender.close();
    }
  }

  for (const peer of ['redlock alone', 'redis-semaphore'] as const) {
    it(`sends pipelines with ${AUTO_PIPELINED[peer]}, and none with ${peer}`, async () => {
      expect(await sendsPipelines(AUTO_PIPELINED[peer])).to.equal(true);
      expect(await sendsPipelines(peer)).to.equal(false);
    });
  }

  for (const name of COMPETITORS.filter((each) => each !== 'this library')) {
    it(`has a waiting client for ${name} that sends pipelines only if its name says so`, async () => {
      const client = await openClient(name, masters);
      const pipeline = spy(Redis.prototype, 'pipeline');
      try {
        await client.acquire('key', 1_000);
        expect(pipeline.called).to.equal(name.endsWith('auto-pipelined'));
      } finally {
        pipeline.restore();
        await client.close();
      }
    });
  }

  it('reports CPU time that grows with its requests', async () => {
    const service = await ServiceProcess.start({ name: 'redlock alone', masters }, 1);
    try {
      const beforeMicros = await service.cpuMicros();
      await service.rate(500, 8);

      // No machine serves an HTTP request with two calls to Redis in a microsecond.
      expect((await service.cpuMicros()) - beforeMicros).to.be.above(500);
    } finally {
      await service.close();
    }
  });
});

describe("The benchmark's HTTP service with TLS and disk", () => {
  for (const name of COMPETITORS) {
    it(`locks through the TLS port of masters that write each change to disk, with ${name}`, () =>
      withProductionMasters(2, async (masters) => {
        const service = await ServiceProcess.start({ name, masters, version: bundledVersion() }, 1);
        const clients = await connectAll(masters);
        const client = clients[0] as Redis;
        const fileBytes = async (): Promise<number> =>
          Number(/aof_current_size:(\d+)/.exec(await client.info('persistence'))?.[1]);
        try {
          const bytesBefore = await fileBytes();
          await service.rate(4, 1);

          expect(await fileBytes()).to.be.above(bytesBefore);
          expect(await client.config('GET', 'appendfsync')).to.eql(['appendfsync', 'always']);
          expect(await client.config('GET', 'tls-port')).to.eql(['tls-port', String(masters[0]?.port)]);
          if (name === 'this library')
            expect(JSON.stringify(await client.hgetall('redlock:guard'))).to.include('durable');
        } finally {
          await Promise.all([service.close(), closeAll(clients)]);
        }
      }));
  }
});

describe("The benchmark's ordinary disk", () => {
  const FSYNC_MS = 200;

  it('delays the reply to each write, or is missing without Linux and a C compiler', async () => {
    const env = ordinaryDisk(FSYNC_MS);
    expect(env !== null).to.equal(process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0);
    if (env === null) return;
    const timeWrite = async (masters: readonly Endpoint[]): Promise<number> => {
      const clients = await connectAll(masters);
      const startedMs = performance.now();
      await clients[0]?.set('key', 'value');
      const tookMs = performance.now() - startedMs;
      await closeAll(clients);
      return tookMs;
    };

    expect(await withProductionMasters(1, timeWrite, env)).to.be.at.least(FSYNC_MS);
  });
});
