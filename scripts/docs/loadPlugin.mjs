/** The file that `typedoc.json` names as its plugin. TypeDoc cannot import TypeScript by itself on Node.js 20. */
import { register } from 'tsx/esm/api';

register();

export const { load } = await import('./plugin.mts');
