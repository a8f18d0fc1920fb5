import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { PASSAGES } from './passages';

describe('The passages that allow a call to fail during an event', () => {
  for (const { file, quote } of Object.values(PASSAGES)) {
    it(`include "${quote}" in ${file}`, () => {
      const text = readFileSync(join(__dirname, '../../..', file), 'utf8').replace(/\s*\n\s*(\* )?/g, ' ');

      expect(text.includes(quote), 'if the promise has changed, so must the cells that rely on it').to.equal(true);
    });
  }
});
