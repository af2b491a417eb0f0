// Reads the secret with a repository's credentials. No message quotes it.
import { ShoalError } from '../../../model/errors.js';
import { decodeLossy } from '../../../model/text-files.js';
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

/** AWS's own files spell the names otherwise: `aws_access_key_id`, `Access key ID`, `region`. */
const plainName = (name: string) => name.toLowerCase().replace(/^aws_(default_)?|[_ ]/g, '');
const s3VariableOf = (name: string) => s3Variables.find((one) => plainName(one) === plainName(name));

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
  throw refusal('a repository must be /DIRECTORY, sftp:USER@HOST:/PATH or s3:HOST/BUCKET, with no password in it');
}

export function readCredentials(kind: RepositoryKind, secret: Uint8Array): RepositoryCredentials {
  if (kind === 'folder') return {};
  const text = decodeLossy(secret).replace(/\r\n?/g, '\n');
  return kind === 's3' ? readS3(text) : readSSH(text);
}

function readS3(text: string): RepositoryCredentials {
  const environment: Record<string, string> = {};
  const settings = readS3Settings(linesBeside(certificate, text));
  // As in AWS's tools, AWS_REGION overrides AWS_DEFAULT_REGION.
  for (const [name, value] of [...settings, ...settings.filter(([name]) => name === 'AWS_REGION')]) {
    const variable = s3VariableOf(name);
    if (variable === undefined) continue;
    if (value.includes('\uFFFD')) throw refusal(`${variable} in the credentials is not valid text: save them as UTF-8`);
    environment[variable] = value;
  }
  // Without keys, restic would ask the network for those of the machine.
  const missing = requiredVariables.filter((name) => !environment[name]);
  if (missing.length > 0)
    throw refusal(`a repository on S3 needs a secret with credentials that has a line for ${missing.join(' and ')}`);
  const certificates = text.match(certificate)?.join('\n');
  return { environment, ...(certificates && { certificates }) };
}

/** From an environment file, `~/.aws/credentials`, or the CSV file of AWS's console. */
function readS3Settings(lines: [string, number][]): [name: string, value: string][] {
  const [first = '', ...rest] = lines.map(([line]) => line).filter((line) => !line.startsWith(';'));
  if (/access key id/i.test(first) && !first.includes('=')) {
    const [names = [], values = [], ...others] = [first, ...rest]
      .filter((row) => /\w/.test(row))
      .map((row) => row.split(/[,;\t]/).map(unquoted));
    if (others.length > 0 || names.length !== values.length)
      throw refusal('credentials in CSV must have a header, and one row with as many fields');
    return names.map((name, at) => [name, values[at]!]);
  }
  const profiles = new Map<string, [string, string][]>();
  let profile: string | undefined;
  for (const [line, number] of lines) {
    profile = /^\[\s*(?:profile\s+)?(.*?)\s*\]/.exec(line)?.[1] ?? profile;
    if (/^[[;]/.test(line)) continue;
    const [, name = '', value = ''] = /^(?:export\s+|set\s+|\$env:)?(\w+)\s*=\s*([^\0]*)$/i.exec(line) ?? [];
    // A profile also has settings for other tools.
    if (s3VariableOf(name) === undefined && (profile === undefined || name === ''))
      throw refusal(
        `line ${number} of the credentials is neither part of a certificate nor KEY=value with one of ${s3Variables.join(', ')}`,
      );
    profiles.getOrInsert(profile ?? 'default', []).push([name, unquoted(value)]);
  }
  if (profiles.size > 1 && !profiles.has('default'))
    throw refusal('the credentials have several profiles, and no [default]; leave only one');
  return profiles.get('default') ?? [...profiles.values()].flat();
}

const unquoted = (value: string) =>
  /^\s*(["'])(.*)\1\s*(\s#.*)?$/.exec(value)?.[2] ?? value.replace(/\s+#.*/, '').trim();

function readSSH(text: string): RepositoryCredentials {
  const wanted = "a private key without a passphrase, and the server's lines of known_hosts (`ssh-keyscan HOST`)";
  const [key] = privateKey.exec(text) ?? [];
  const lines = linesBeside(privateKey, text);
  if (key === undefined || lines.length === 0)
    throw refusal(`a repository on SFTP needs a secret with credentials that has ${wanted}`);
  const other = lines.find(([line]) => !knownHost.test(line));
  if (other) throw refusal(`line ${other[1]} of the credentials is not understood; they must have ${wanted}`);
  return {
    ssh: { key: `${key.replace(/^[ \t]+|[ \t]+$/gm, '')}\n`, knownHosts: lines.map(([line]) => `${line}\n`).join('') },
  };
}

/** The lines outside of `blocks` that are neither empty nor comments, with their numbers. */
function linesBeside(blocks: RegExp, text: string): [string, number][] {
  return text
    .replace(blocks, (block) => block.replace(/[^\n]/g, ''))
    .split('\n')
    .map((line, at): [string, number] => [line.trim(), at + 1])
    .filter(([line]) => line !== '' && !line.startsWith('#'));
}
