// Reads the secret with a repository's credentials. No message quotes it.
import { ShoalError } from '../../../model/errors.js';
import type { RepositoryCredentials } from './job.js';

export type RepositoryKind = 'folder' | 'sftp' | 's3';

const requiredVariables = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
/** Those of restic's manual that name no file and no command. */
const s3Variables = [
  ...requiredVariables,
  'AWS_SESSION_TOKEN',
  'AWS_DEFAULT_REGION',
  ...['ARN', 'SESSION_NAME', 'EXTERNAL_ID', 'POLICY', 'REGION', 'STS_ENDPOINT'].map(
    (name) => `RESTIC_AWS_ASSUME_ROLE_${name}`,
  ),
];

const certificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const privateKey = /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]+?-----END [A-Z ]*PRIVATE KEY-----/;
const knownHost = /^(@\S+\s+)?\S+\s+(ssh|ecdsa|sk)-\S+\s+AAAA\S+/;
/** User and host become arguments of ssh, so neither may look like an option. */
const sftpLocation = /^sftp:(\/\/)?(\w[\w.@-]*@)?(\w[\w.-]*|\[[\da-f:.]+\])[:/]/i;

const refusal = (problem: string) => new ShoalError('invalid-argument', problem);

export function kindOf(location: string): RepositoryKind {
  if (/^\/+[^/]/.test(location)) return 'folder';
  if (sftpLocation.test(location)) return 'sftp';
  if (/^s3:[^@]+$/.test(location)) return 's3';
  throw refusal('a repository must be /FOLDER, sftp:USER@HOST:/PATH or s3:HOST/BUCKET, with no password in it');
}

export function readCredentials(kind: RepositoryKind, secret: Uint8Array): RepositoryCredentials {
  if (kind === 'folder') return {};
  // The decoder drops a byte order mark.
  const encoding = secret[0] === 0xff && secret[1] === 0xfe ? 'utf-16le' : 'utf-8';
  const text = new TextDecoder(encoding).decode(secret).replace(/\r\n?/g, '\n');
  return kind === 's3' ? readS3(text) : readSSH(text);
}

function readS3(text: string): RepositoryCredentials {
  const environment: Record<string, string> = {};
  for (const [line, number] of linesBeside(certificate, text)) {
    const [, name = '', value = ''] = /^(?:export\s+)?(\w+)\s*=\s*([^\0]*)$/.exec(line) ?? [];
    if (!s3Variables.includes(name))
      throw refusal(
        `line ${number} of the credentials is neither part of a certificate nor KEY=value with one of ${s3Variables.join(', ')}`,
      );
    environment[name] = /^(["'])(.*)\1(\s+#.*)?$/.exec(value)?.[2] ?? value.replace(/\s+#.*/, '');
  }
  // Without keys, restic would ask the network for those of the machine.
  const missing = requiredVariables.filter((name) => !environment[name]);
  if (missing.length > 0)
    throw refusal(`a repository on S3 needs a secret with credentials that has a line for ${missing.join(' and ')}`);
  const certificates = text.match(certificate)?.join('\n');
  return { environment, ...(certificates && { certificates }) };
}

function readSSH(text: string): RepositoryCredentials {
  const wanted = "a private key without a passphrase, and the server's lines of known_hosts (`ssh-keyscan HOST`)";
  const [key] = privateKey.exec(text) ?? [];
  const lines = linesBeside(privateKey, text);
  if (key === undefined || lines.length === 0)
    throw refusal(`a repository on SFTP needs a secret with credentials that has ${wanted}`);
  const other = lines.find(([line]) => !knownHost.test(line));
  if (other) throw refusal(`line ${other[1]} of the credentials is not understood; they must have ${wanted}`);
  return { ssh: { key: `${key.replace(/^[ \t]+/gm, '')}\n`, knownHosts: lines.map(([line]) => `${line}\n`).join('') } };
}

/** The lines outside of `blocks` that are neither empty nor comments, with their numbers. */
function linesBeside(blocks: RegExp, text: string): [string, number][] {
  return text
    .replace(blocks, (block) => block.replace(/[^\n]/g, ''))
    .split('\n')
    .map((line, at): [string, number] => [line.trim(), at + 1])
    .filter(([line]) => line !== '' && !line.startsWith('#'));
}
