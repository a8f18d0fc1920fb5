/** A `WriteBatcher` whose calls are pieces of text. */
import type { Try } from '../../../../lib/master/connection/ScriptGroup';
import type { SharedBatch } from '../../../../lib/master/connection/SharedBatch';
import { WriteBatcher } from '../../../../lib/master/connection/WriteBatcher';

export function textBatcher(batch: SharedBatch, write: (text: string) => void, isBehind = () => false): WriteBatcher {
  return new WriteBatcher(batch, ({ args }, sink) => sink.write(String(args[0])), write, isBehind);
}

export function hold(batcher: WriteBatcher, text: string): void {
  batcher.start();
  batcher.add({ request: { args: [text] } } as unknown as Try, false);
}
