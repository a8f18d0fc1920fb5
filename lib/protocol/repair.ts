/** `lua/repair.lua`, which writes a held lock to a master that lacks it. */
import { defineScript } from './Script';
import { LUA } from './scripts.generated';

/** Takes a token and a TTL, and returns the number of keys if it has written the lock. */
export const REPAIR = defineScript(LUA.repair);
