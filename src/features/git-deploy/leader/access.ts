import { maskKnown, plainText, secretsWithin } from '../../../model/access/mask-output.js';
import { defaultProxyOf } from '../../../model/network/default-proxy.js';
import { tryParseJSON } from '../../../model/text.js';
import type { GitSource } from '../../../model/types.js';
import { isClearTextURL, usesHTTP, usesSSH } from '../location.js';
import type { AccessCause, GitAccess, ProgramResult } from '../protocol.js';
import { redeployCommand } from '../wording.js';

const errorLength_max = 1_500;

export function accessOf({ Settings, Secrets, KnownHosts }: GitSource): GitAccess {
  const { URL: url } = Settings!;
  const proxy = usesHTTP(url) ? (defaultProxyOf(new URL(url))?.href ?? '') : '';
  return { url, login: Secrets!.Login, sshKey: Secrets!.SSHKey || Secrets!.DeployKey, knownHosts: KnownHosts, proxy };
}

export function secretsOfSource(source: GitSource): string[] {
  const { Login, Variables, RegistryLogins } = source.Secrets!;
  const logins = Object.values(Object(tryParseJSON(RegistryLogins))).map((one) => String(Object(one).password ?? ''));
  return [
    Login,
    Login.replace(/^[^:]*:/, ''),
    ...logins,
    ...Variables.split('\n').flatMap(secretsWithin),
    ...secretsWithin(accessOf(source).proxy),
  ];
}

/** For the store. Guessing at secrets would garble a message such as `open api_key: no such file`. */
export const errorTextOf = (source: GitSource, text: string): string =>
  maskKnown(plainText(text), secretsOfSource(source)).slice(0, errorLength_max);

/** For the store: the error, and on a line of its own what to do. */
export function describeFailure(source: GitSource, { error, cause }: ProgramResult): string {
  const advice = cause === 'location' ? adviceOnLocation(source.ID) : cause && adviceOnAccess(source, cause);
  const text = errorTextOf(source, String(error));
  // `shoal status` joins the lines.
  return advice ? `${text.replace(/\.?$/, '.')}\n${advice}` : text;
}

const adviceOnLocation = (stack: string) =>
  `The stack keeps this location. To change it: shoal stack deploy --git URL#REF:DIRECTORY ${stack}`;

/** What to check if the server cannot be read. Servers do not tell a missing repository from a private one. */
function adviceOnAccess({ ID: stack, Settings, Secrets, KnownHosts }: GitSource, cause: AccessCause): string {
  const { URL: url } = Settings!;
  if (cause === 'host-key')
    return `If the server's owner confirms the new key: ${redeployCommand(stack, '--reset-host-key')}`;
  if (cause === 'certificate')
    return "If the server has its own CA, copy the CA's certificate to /usr/local/share/ca-certificates/ on every manager, and run update-ca-certificates there";
  if (isClearTextURL(url)) return 'If the repository is private, deploy it by its HTTPS or SSH URL';
  if (!usesSSH(url))
    return `If the repository is private, store a${Secrets!.Login ? ' valid' : 'n'} access token: ${redeployCommand(stack, '--git-credentials TOKEN_FILE')}`;
  if (KnownHosts === '') return '';
  if (Secrets!.SSHKey !== '')
    return `The stack uses the SSH key that you have stored. To use its generated deploy key instead: ${redeployCommand(stack, '--git-credentials ""')}`;
  return `If the repository does not have it yet, add this read-only deploy key:\n${Secrets!.DeployPublicKey}`;
}
