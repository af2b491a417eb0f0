// The secret with a DNS provider's variables. No message quotes a value or names a secret: tokens of any stack may read them.
import { decodeSecret } from '../../../model/text-files.js';

export const secretsDirectory = '/run/secrets';
/** Linux passes no longer variable to a program. */
const credentials_bytes_max = 128 * 1024;

type Variables = Record<string, string>;

/** The name of the secret that a value such as `/run/secrets/token` stands for. */
export const secretNameIn = (value: string) => /^\/run\/secrets\/([A-Za-z\d][\w.-]*)$/.exec(value)?.[1];

/** Reads an env file, with quotes and comments as in Compose. No variable is replaced in a value. A string says what is wrong with it. */
export function parseDNSCredentials(content: Uint8Array): Variables | string {
  if (content.length > credentials_bytes_max) return `is larger than ${credentials_bytes_max / 1024} KiB`;
  const text = decodeSecret(content);
  if (text.includes('\uFFFD')) return 'is neither UTF-8 nor UTF-16';
  return parseAssignments(text.replace(/\r\n?/g, '\n'));
}

function parseAssignments(text: string): Variables | string {
  const line =
    /[ \t]*(?:#[^\n]*|(?:export[ \t]+)?([A-Za-z_]\w*)[ \t]*=[ \t]*(?:(?:'([^']*)'|"((?:\\[\s\S]|[^"\\])*)")[ \t]*(?:#[^\n]*)?|(?![ \t"'])([^\n]*)))?(?:\n|$)/y;
  const variables = new Map<string, string>();
  for (let at = 0; at < text.length; at = line.lastIndex) {
    const [whole, name, literal, quoted, plain = ''] = line.exec(text) ?? [];
    if (whole === undefined) return `has no valid NAME=value in line ${text.slice(0, at).split('\n').length}`;
    const unescaped = quoted?.replace(/\\([\\"$nr])/g, (_, one) => (one === 'n' ? '\n' : one === 'r' ? '\r' : one));
    if (name) variables.set(name, literal ?? unescaped ?? plain.split(' #')[0]!.trim());
  }
  // A bare token in base64 looks like a name without a value.
  return [...variables.values()].some((value) => /[^=]/.test(value))
    ? Object.fromEntries(variables)
    : 'has no line NAME=value';
}

/** The env file from which `parseDNSCredentials` reads these variables. */
export function formatDNSCredentials(variables: Readonly<Variables>): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}="${value.replace(/[\\"$]/g, '\\$&').replaceAll('\r', '\\r')}"\n`)
    .join('');
}
