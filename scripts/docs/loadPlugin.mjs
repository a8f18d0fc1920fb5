/** The file that `typedoc.json` names as its plugin. Node.js does not resolve the plugin's `.mjs` imports to `.mts` files. */
import { register } from 'tsx/esm/api';

register();

export const { load } = await import('./plugin.mts');
