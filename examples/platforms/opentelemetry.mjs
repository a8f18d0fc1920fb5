/**
 * A complete OpenTelemetry setup, which prints its spans and metrics. Install the API and the SDK together, because the
 * SDK may not accept the newest API:
 *
 *     npm install @opentelemetry/api@1.10 @opentelemetry/context-async-hooks@3 \
 *       @opentelemetry/sdk-metrics@3 @opentelemetry/sdk-trace@3
 */
import { context, metrics, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { ConsoleMetricExporter, MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import { ConsoleSpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { RedisLock } from 'pip-services4-redlock-node';
import { instrumentLocks } from 'pip-services4-redlock-node/opentelemetry';

// In production, use the exporters for your collector.
const processor = new SimpleSpanProcessor({ exporter: new ConsoleSpanExporter() });
const tracing = new TracerProvider({ spanProcessors: [processor] });
const reader = new PeriodicExportingMetricReader({ exporter: new ConsoleMetricExporter() });
const metering = new MeterProvider({ readers: [reader] });
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
trace.setGlobalTracerProvider(tracing);
metrics.setGlobalMeterProvider(metering);

instrumentLocks();

const lock = new RedisLock('redis://127.0.0.1:6381');
const tracer = trace.getTracer('shop');
await tracer.startActiveSpan('POST /orders/17', async (request) => {
  await lock.mutex('orders/17').withLock(() => tracer.startSpan('charge card').end());
  request.end();
});

await metering.shutdown(); // exports the metrics once more, while the lock still has gauges
await tracing.shutdown();
await lock.close();
