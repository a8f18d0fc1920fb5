import { once } from 'node:events';
import { expect } from 'chai';
import { pino } from 'pino';
import { RedisLock } from '../../../lib';
import { FAILING_OPEN, LONG, useLocks, useMasters } from '../../support/locks';
import { startServers } from '../../support/masters';
import { rejectionOf } from '../../support/waiting';

interface Line {
  readonly msg: string;
  readonly err?: { readonly message: string };
}

describe('The log of pino', () => {
  const masters = useMasters(3, startServers);
  const locks = useLocks();
  let lines: Line[] = [];
  const logger = pino({}, { write: (text) => void lines.push(JSON.parse(text) as Line) });
  beforeEach(() => {
    lines = [];
  });

  it('names the request whose lock was lost', async () => {
    const lock = await locks.opener(masters)({ logger });
    const lease = await lock.mutex('stock/1').acquire({ context: 'request-4711' });
    const lost = once(lease.signal, 'abort');
    await Promise.all(masters.map((master) => master.command('SET', 'stock/1', 'another')));
    await Promise.allSettled([lease.extend(LONG), lost]);

    expect(lines.at(-1)?.msg).to.match(/^Lost lock stock\/1 .* \(trace ID request-4711\)$/);
  });

  it('puts a wrong password next to the master that has rejected it', async () => {
    const [down, strict, healthy] = masters.map(({ port }) => `127.0.0.1:${port}`);
    await masters[0]?.kill();
    const connections = [`redis://${down}`, `redis://app:wrong@${strict}`, `redis://${healthy}`];
    await using lock = new RedisLock(connections, { ...FAILING_OPEN, logger });
    logger.error(await rejectionOf(lock.open('request-4711')));

    const [own, application] = lines.slice(-2);
    expect(own?.msg).to.match(new RegExp(`cause concerns ${strict} \\(trace ID request-4711\\)$`));
    expect(application?.err?.message).to.match(new RegExp(`cause concerns ${strict}: WRONGPASS[^:]*$`));
  });
});
