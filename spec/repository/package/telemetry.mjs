/** A service that uses the OpenTelemetry entry point of the installed package, with the real SDK. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './tarball.mjs';

const example = readFileSync(join(ROOT, 'examples', 'platforms', 'opentelemetry.mjs'), 'utf8');

/** The packages that the service needs, from the example's command. They are installed together with the tarball. */
export const TELEMETRY_PACKAGES = example.match(/@opentelemetry\/[\w-]+@[\d.]+/g) ?? [];

/** An ES module that acquires a lock on the master whose URI is its first argument, and checks what was exported. */
export const tracedService = (name) => `
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { context, metrics, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { InMemoryMetricExporter, MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace';
import { RedisLock } from '${name}';
import { instrumentLocks } from '${name}/opentelemetry';

assert.equal(createRequire(import.meta.url)('${name}/opentelemetry').instrumentLocks, instrumentLocks);

const [spans, measurements] = [new InMemorySpanExporter(), new InMemoryMetricExporter()];
const tracing = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spans })] });
const metering = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter: measurements })] });
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
trace.setGlobalTracerProvider(tracing);
metrics.setGlobalMeterProvider(metering);
instrumentLocks();

const lock = new RedisLock(process.argv[2]);
const isHeld = await trace.getTracer('service').startActiveSpan('request', async (request) => {
  const isValid = await lock.mutex('traced').withLock((lease) => lease.isValid());
  request.end();
  return isValid;
});
await metering.forceFlush();
await lock.close();
await tracing.forceFlush();

const finished = spans.getFinishedSpans();
assert.deepEqual(finished.map((span) => span.name).sort(), ['redlock hold', 'redlock wait', 'request']);
assert.equal(new Set(finished.map((span) => span.spanContext().traceId)).size, 1);
const exported = measurements.getMetrics().flatMap((batch) => batch.scopeMetrics).flatMap((scope) => scope.metrics);
const valueOf = (metric) => exported.find(({ descriptor }) => descriptor.name === metric)?.dataPoints[0].value;
assert.deepEqual(['redlock.acquired', 'redlock.lost', 'redlock.votes'].map(valueOf), [1, 0, 1]);
console.log('held: ' + isHeld);
`;
