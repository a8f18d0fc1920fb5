import { RedisLock } from '../../lib';

/** A program that prints which `ioredis` files are loaded after importing the library and configuring a lock. */
const isIoredisFile = (path: string): boolean => /node_modules.ioredis./.test(path);
const lock = new RedisLock(['redis://a', 'redis://b', 'redis://c']);
console.log(JSON.stringify({ isOpen: lock.isOpen(), loaded: Object.keys(require.cache).filter(isIoredisFile) }));
