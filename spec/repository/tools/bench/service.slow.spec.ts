import { expect } from 'chai';
import { ServiceProcess } from '../../../bench/ServiceProcess';
import { useMasters } from '../../../support/locks';
import type { Master } from '../../../support/Master';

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
