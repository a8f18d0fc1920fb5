import { expect } from 'chai';
import { ScriptAdapter } from '../../../lib/master/ScriptAdapter';
import { CHANNEL_PREFIX, GUARD_KEY } from '../../../lib/protocol/constants';
import { defineScript } from '../../../lib/protocol/Script';
import { LUA } from '../../../lib/protocol/scripts.generated';

/** The adapter replaces exact texts. These patterns are wider, so they also find a spelling that it would overlook. */
const UNADAPTED: Readonly<Record<string, RegExp>> = {
  'the guard key': new RegExp(`['"]${GUARD_KEY}`),
  'the prefix of channels': new RegExp(`${CHANNEL_PREFIX}(?!\\{app\\})`),
  'the hash tag': /\bhashTag\s*=\s*['"]{2}/,
  'the guarded prefix': /\bguardedPrefix\s*=\s*['"]{2}/,
  'the TIME command': /['"]time['"]/i,
};

describe('ScriptAdapter', () => {
  const adapter = new ScriptAdapter('{app}', { guard: true, channel: true, clock: true }, true);

  for (const [subject, pattern] of Object.entries(UNADAPTED)) {
    it(`replaces ${subject} in every script that has it`, () => {
      const affected = Object.entries(LUA).filter(([, lua]) => pattern.test(defineScript(lua).source));

      expect(affected).not.to.have.lengthOf(0);
      for (const [name, lua] of affected) expect(adapter.script(defineScript(lua)).source, name).not.to.match(pattern);
    });
  }
});
