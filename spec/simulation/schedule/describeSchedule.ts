import { masterNumber, type Application } from './Application';
import type { Schedule, Step } from './Schedule';

/** A schedule as text, with one line for each application and each step. */
export function describeSchedule(schedule: Schedule): string {
  const { seed, masters, clients, applications = [], steps, outageTimeoutMs = null } = schedule;
  const limit = outageTimeoutMs === null ? '' : `, outage_timeout ${outageTimeoutMs} ms`;
  const replicas = schedule.lacksReplicas === true ? ' without replicas' : '';
  const files = schedule.hasAppendOnlyFiles === true ? ', append-only files' : '';
  const cache = (schedule.cacheKeys ?? 0) === 0 ? '' : `, ${schedule.cacheKeys} other keys`;
  const spares = schedule.sparesUsedAgoMs === undefined ? '' : `, spares used ${schedule.sparesUsedAgoMs} ms ago`;
  const cluster = schedule.cluster === undefined ? '' : ` in the cluster ${JSON.stringify(schedule.cluster)}`;
  const head = `${masters} masters${cluster}${replicas}${files}${cache}${spares}, ${clients} clients, ${describeNetwork(schedule)}${limit}, random seed ${seed}`;
  const services = applications.map(
    (application, number) => `  application ${number}: ${describeApplication(application)}`,
  );
  let atMs = 0;
  const lines = steps.map((step) => {
    atMs += step.afterMs;
    return `  ${String(atMs).padStart(6)} ms  ${describeStep(step, schedule)}`;
  });
  return [head, ...services, ...lines].join('\n');
}

function describeNetwork({ latencyMs, regions }: Schedule): string {
  return regions === undefined ? `latency about ${latencyMs} ms` : `in the regions ${JSON.stringify(regions)}`;
}

function describeApplication({ keyPrefix, keyHead, alias, masters, hasRestrictedUser, user }: Application): string {
  const membership =
    masters === null ? `the main membership as ${alias}0, ...` : masters.map((number) => alias + number).join(', ');
  const name = user === undefined ? '' : `, as the ACL user ${user.name}`;
  const restriction = hasRestrictedUser ? ', with an ACL user for these keys only' : '';
  return `on ${membership}; key_prefix '${keyPrefix}', keys '${keyHead}...'${name}${restriction}`;
}

function describeStep(step: Step, { masters, clients, applications = [] }: Schedule): string {
  const parts = Object.entries(step).filter(([name]) => name !== 'afterMs' && name !== 'kind');
  const words = parts.map(([name, value]: [string, unknown]) => {
    if (name === 'client' || name === 'to') return `${name} c${Number(value) % clients}`;
    if (name === 'application') return `application ${Number(value) % Math.max(1, applications.length)}`;
    if (name === 'master') return `m${masterNumber(Number(value), masters)}`;
    return `${name} ${value === null ? 'none' : JSON.stringify(value).replaceAll('"', '')}`;
  });
  return [step.kind, ...words].join(', ');
}
