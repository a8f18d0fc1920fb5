import type { RunScript } from '../../../../lib/protocol/Script';
import { DATA, FOREVER, OTHER_LIBRARY, OURS, text } from '../fixtures/locks';
import { KEY_A, KEY_B, plainKeys } from '../fixtures/plainKeys';
import type { Row } from '../Row';

const call = (run: RunScript): Promise<unknown> => plainKeys(run).delete();

export const DELETE_PLAIN_KEYS_ROWS: readonly Row[] = [
  {
    rule: 'deletes the keys that have the token',
    before: { [KEY_A]: text(OURS), [KEY_B]: text(OURS) },
    call,
    reply: 'deleted',
    after: {},
  },
  {
    rule: 'reports a missing key, and deletes the other',
    before: { [KEY_B]: text(OURS) },
    call,
    reply: 'absent',
    after: {},
  },
  {
    rule: "keeps another client's key, and deletes the other",
    before: { [KEY_A]: OTHER_LIBRARY, [KEY_B]: text(OURS) },
    call,
    reply: 'contended',
    after: { [KEY_A]: OTHER_LIBRARY },
  },
  {
    rule: "reports another client's key rather than a missing one",
    before: { [KEY_A]: OTHER_LIBRARY },
    call,
    reply: 'contended',
  },
  {
    rule: "does not take data for another client's lock",
    before: { [KEY_A]: DATA, [KEY_B]: text('data', FOREVER) },
    call,
    reply: 'absent',
  },
];
