/**
 * The generated mutants that need no row, by file and change, each with its reason. A mutant that changes who holds a
 * lock, for how long, or with which fencing token never belongs here.
 */
export const HARMLESS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'lib/readerQueue.lua': {
    '#batch [< to >] batchSize': 'This only saves reading empty batches after the end of the queue.',
  },
  'lib/writeHolders.lua': {
    "drop redis.call('del', key)": 'All tokens of the key have expired here, and a key expires with its last token.',
  },
  'lib/yield.lua': {
    'not head[1] [or to and] head[1] == waiterId':
      'This only saves work, because the loop below gives the same result.',
  },
};
