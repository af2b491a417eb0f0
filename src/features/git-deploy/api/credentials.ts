import { generateKeyPairSync, hash, randomBytes } from 'node:crypto';
import { ShoalError } from '../../../model/errors.js';
import type { GitSecrets } from '../../../model/types.js';
import { isClearTextURL, usesSSH } from '../location.js';

const privateKeyForm = /-----BEGIN [A-Z ]*PRIVATE KEY-----([\s\S]+?)-----END [A-Z ]*PRIVATE KEY-----/;
const keyType = 'ssh-ed25519';
const openSSHMagic = 'openssh-key-v1\0';

const refusal = (problem: string) => new ShoalError('invalid-argument', problem);

/** Reads `TOKEN`, `USER:TOKEN` or a private key; '' is none. `user`: of the URL. No error quotes them. */
export function readGitCredentials(url: string, text: string, user: string): Pick<GitSecrets, 'Login' | 'SSHKey'> {
  const given = text.replace(/\r\n?/g, '\n').trim();
  const [key, body = ''] = privateKeyForm.exec(given) ?? [];
  if (given === '') return { Login: '', SSHKey: '' };
  if (usesSSH(url)) {
    if (key === undefined)
      throw refusal(
        'the credentials of an SSH URL must be a private key. Leave them out to get a generated deploy key',
      );
    const bytes = Buffer.from(body, 'base64').toString('latin1');
    if (/ENCRYPTED/.test(key) || (bytes.startsWith(openSSHMagic) && !bytes.startsWith('none', openSSHMagic.length + 4)))
      throw refusal('the private key has a passphrase. Leave it out to get a generated deploy key');
    return { Login: '', SSHKey: `${key.replace(/^[ \t]+|[ \t]+$/gm, '')}\n` };
  }
  if (key !== undefined) throw refusal('a private key needs an SSH URL, such as git@HOST:PATH');
  if (/\p{Cc}/u.test(given)) throw refusal('the credentials must be one line: TOKEN, or USER:TOKEN');
  if (isClearTextURL(url)) throw refusal('credentials are sent only over HTTPS or SSH');
  return { Login: given.includes(':') ? given : `${userOfToken(url, given, user)}:${given}`, SSHKey: '' };
}

/** Bitbucket and GitHub's apps need these names. Other servers take any name beside a token. */
function userOfToken(url: string, token: string, user: string): string {
  // An access token of Bitbucket belongs to no user, although its clone URLs name one. An API token does.
  if (token.startsWith('ATCTT')) return 'x-token-auth';
  if (user !== '') return user;
  if (token.startsWith('ATATT')) return 'x-bitbucket-api-token-auth';
  return new URL(url).hostname === 'bitbucket.org' ? 'x-token-auth' : 'x-access-token';
}

/** GitLab generates the secret of its webhooks itself. Undefined for other credentials. */
export const signingTokenIn = (credentials = ''): string | undefined =>
  /^whsec_[A-Za-z\d+/]{32,}={0,2}$/.exec(credentials.trim())?.[0];

export async function generateStackKeys(stack: string): Promise<Partial<GitSecrets>> {
  const age = await import('age-encryption');
  const AgeIdentity = await age.generateX25519Identity();
  return {
    ...generateDeployKey(`shoal-${stack}`),
    AgeIdentity,
    AgeRecipient: await age.identityToRecipient(AgeIdentity),
    // GitLab's API takes a signing token in this form. To the others it is any text.
    WebhookSecret: `whsec_${randomBytes(32).toString('base64')}`,
  };
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

const sshStrings = (...parts: (string | Buffer)[]) =>
  Buffer.concat(parts.flatMap((part) => [uint32(Buffer.byteLength(part)), Buffer.from(part)]));

/** In the format of OpenSSH's PROTOCOL.key: most of its versions read an Ed25519 key in no other. */
function generateDeployKey(comment: string): Pick<GitSecrets, 'DeployKey' | 'DeployPublicKey'> {
  const { d, x } = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' });
  const [seed, point] = [Buffer.from(d!, 'base64url'), Buffer.from(x!, 'base64url')];
  const [publicKey, check] = [sshStrings(keyType, point), randomBytes(4)];
  const secret = Buffer.concat([check, check, publicKey, sshStrings(Buffer.concat([seed, point]), comment)]);
  const padding = Buffer.from([1, 2, 3, 4, 5, 6, 7]).subarray(0, (8 - (secret.length % 8)) % 8);
  const file = Buffer.concat([
    Buffer.from(openSSHMagic),
    sshStrings('none', 'none', ''),
    uint32(1),
    sshStrings(publicKey, Buffer.concat([secret, padding])),
  ]);
  const lines = file.toString('base64').match(/.{1,70}/g)!;
  return {
    DeployKey: ['-----BEGIN OPENSSH PRIVATE KEY-----', ...lines, '-----END OPENSSH PRIVATE KEY-----\n'].join('\n'),
    DeployPublicKey: `${keyType} ${publicKey.toString('base64')} ${comment}`,
  };
}

/** `HOST SHA256:…` for each line, as `ssh-keygen -l` prints the key. */
export function hostKeyFingerprints(knownHosts: string): string[] {
  return Array.from(knownHosts.matchAll(/^(\S+) \S+ (\S+)/gm), ([, host, key]) => {
    const digest = hash('sha256', Buffer.from(key!, 'base64'), 'base64');
    return `${host} SHA256:${digest.replace(/=+$/, '')}`;
  });
}
