import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'chai';

const IS_REWRITING = process.env['REWRITE'] === '1';
const ARROW = ' => ';

/**
 * Compares a message, or a list of them, with the lines `label => message` of the text file. The label defaults to the
 * test's title, and cases that share a label must have the same message. Returns an assertion on the text, with which
 * to check the names that no rewording may drop.
 */
type ExpectWording = (messages: string | null | undefined | readonly string[], label?: string) => Chai.Assertion;

/**
 * Keeps the messages of `x.spec.ts` in `x.messages.txt`, which `REWRITE=1` regenerates. Call it once, at the top of the
 * spec. Local ports are masked here, and the spec must mask whatever else varies, such as a measured time.
 */
export function useWording(spec: string): ExpectWording {
  const path = spec.replace(/\.spec\.ts$/, '.messages.txt');
  const advice = `Run the spec with REWRITE=1, and review the changes to ${path}`;
  const [stored, seen] = [new Map<string, readonly string[]>(), new Map<string, readonly string[]>()];
  for (const line of existsSync(path) ? (readFileSync(path, 'utf8').match(/.+/g) ?? []) : []) {
    const [label = ''] = line.split(ARROW);
    stored.set(label, [...(stored.get(label) ?? []), line]);
  }
  let title = '';

  beforeEach(function () {
    title = this.currentTest?.title ?? '';
  });
  after('has no unused messages', function () {
    const passes: boolean[] = [];
    this.test?.parent?.eachTest((test) => test.file === spec && passes.push(test.isPassed()));
    // Tests that run again on memory:// belong to another file. They do not write, or two workers would race.
    if (!passes.includes(true)) return;
    // After --grep or a failure, an entry that was not seen may still be in use.
    const entries = passes.includes(false) ? new Map([...stored, ...seen]) : seen;
    if (IS_REWRITING) writeFileSync(path, [...entries.values(), ''].flat().join('\n'));
    else expect([...entries.keys()], advice).to.include.members([...stored.keys()]);
  });

  return (messages, label = title) => {
    const text = [messages].flat().join('\n') || expect.fail('there is no message');
    const masked = text.replace(/(127\.0\.0\.1|localhost):\d+/g, '$1:PORT');
    const lines = masked.split('\n').map((line) => label + ARROW + line);
    if (!IS_REWRITING) expect(lines, advice).to.eql(stored.get(label) ?? []);
    expect(lines, 'the cases that share a label').to.eql(seen.get(label) ?? lines);
    seen.set(label, lines);
    return expect(text);
  };
}
