/** The entry point `pip-services4-redlock-node/opentelemetry`. It is the only one that loads `@opentelemetry/api`. */
export { instrumentLocks } from './otel/instrumentLocks';
