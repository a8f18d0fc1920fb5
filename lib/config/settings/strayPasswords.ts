import { labelOf, type MasterEndpoint } from '../MasterEndpoint';

/**
 * Warns of characters that a secret file or an env file has probably added to a password. Redis would only report a
 * wrong password. The password is still sent as given, because it may really contain them.
 */
export function strayPasswordWarnings(master: MasterEndpoint): readonly string[] {
  const passwords = { password: master.password, 'Sentinel password': master.sentinelCredentials?.password };
  return Object.entries(passwords).flatMap(([title, secret]) => {
    const password = secret?.reveal() ?? '';
    const subject = `The ${title} for ${master.target.kind === 'slot' ? 'the cluster' : labelOf(master)}`;
    if (/[\r\n]$/.test(password))
      return [
        `${subject} ends in a newline, which Redis treats as part of it. If authentication fails, trim the password`,
      ];
    if (/^(["']).*\1$/.test(password))
      return [`${subject} is in quotes, which Redis treats as part of it. If authentication fails, remove them`];
    return [];
  });
}
