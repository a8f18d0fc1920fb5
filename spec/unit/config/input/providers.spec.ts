import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { configMessageOf } from '../../../support/configErrorOf';
import { useWording } from '../../../support/wording';
import { resolveMasters } from '../../../support/resolveMasters';

const expectWording = useWording(__filename);
const open = async (source: object): Promise<readonly string[]> => {
  const masters = await resolveMasters(null, parseConfig(source), null);
  return masters.map(({ username, password }) => `${username ?? '-'}:${password?.reveal() ?? '-'}`);
};

describe('A function in the credentials', () => {
  const password = async (): Promise<string> => 'p';
  class Login {
    readonly password = password;
    get username(): string {
      return 'u';
    }
  }
  class Settings {
    readonly host = 'a';
    readonly credential = { username: 'u', password };
  }
  const good: [title: string, source: object, expected: string[]][] = [
    ['for its password', { host: 'a', credential: { username: 'u', password } }, ['u:p']],
    ['for pass', { host: 'a', credential: { pass: () => 'p' } }, ['-:p']],
    ['for a whole credential, if it returns only a password', { host: 'a', credential: () => 'p' }, ['-:p']],
    ['for a whole credential', { host: 'a', credential: async () => ({ username: 'u', password: 'p' }) }, ['u:p']],
    ['under a dotted key', { host: 'a', 'credential.username': 'u', 'credential.password': password }, ['u:p']],
    [
      'for one of several credentials',
      { connections: { a: 'redis://a', b: 'redis://b' }, credentials: { a: { password: 'q' }, b: { password } } },
      ['-:q', '-:p'],
    ],
    ['in a list', { connections: ['redis://a', 'redis://b'], credentials: [{ password }, () => 'q'] }, ['-:p', '-:q']],
    [
      'for a whole named credential',
      { connections: { a: 'redis://a' }, credentials: { a: () => ({ username: 'u', password: 'p' }) } },
      ['u:p'],
    ],
    ['beside an inherited user name', { host: 'a', credential: new Login() }, ['u:p']],
    ['in an instance of a class', new Settings(), ['u:p']],
    ['in an object without a prototype', Object.assign(Object.create(null) as object, new Settings()), ['u:p']],
  ];
  for (const [title, source, expected] of good) {
    it(`is accepted ${title}`, async () => expect(await open(source)).to.deep.equal(expected));
  }

  it('is not confused with the promise that it returns', async () => {
    expect(await configMessageOf(() => open({ host: 'a', credential: password() }))).to.include('is a Promise');
  });

  for (const [title, answer] of [
    ['nothing', undefined],
    ['a number', 7],
    ['an empty string', ''],
  ] as const) {
    it(`causes an error when it returns ${title} as a password`, async () => {
      const message = await configMessageOf(() => open({ host: 'a', credential: { password: () => answer } }));
      expectWording(message, 'no password').to.include('credential.password');
    });
  }

  for (const [title, answer] of [
    ['an empty password', { username: 'u', password: '' }],
    ['a misspelt password key', { username: 'u', passwd: 'hunter2' }],
  ] as const) {
    it(`causes an error that does not mention a credential store when it returns a credential with ${title}`, async () => {
      const message = await configMessageOf(() => open({ host: 'a', credential: () => answer }));
      expectWording(message, 'a credential without a password').not.to.include('store');
    });
  }
});
