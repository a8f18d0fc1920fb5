/**
 * The ES module entry point of the `redlock` replacement. Without it, `import Redlock from '…/redlock'` would yield the
 * whole `module.exports` object of the CommonJS file instead of the class.
 */
export * from './redlock.js';
export { Redlock as default } from './index.js';
