import { splitPair } from '../../../../model/text.js';
import type { Replacer, SopsCipher, SopsFile } from './cipher.js';

// SOPS reads dotenv and INI files as bytes, in whatever encoding. So each character of the texts here stands for one byte.

const bytesOf = (text: string) => Buffer.from(text, 'latin1');
const withLineFeeds = (text: string) => text.replaceAll('\\n', '\n');

function decryptValue(cipher: SopsCipher, value: string, path: string, replace?: Replacer): string | undefined {
  const bytes = cipher.read(bytesOf(value), bytesOf(path))?.bytes;
  const name = String(bytesOf(path)).replace(/^\uFEFF/, '');
  return (bytes && replace ? Buffer.from(replace(name, String(bytes))) : bytes)?.toString('latin1');
}

export function parseDotenvFile(content: Buffer): SopsFile {
  const lines = content.toString('latin1').split('\n').filter(Boolean);
  const { own = [], metadata = [] } = Object.groupBy(lines, (line) => (line.startsWith('sops_') ? 'metadata' : 'own'));
  return {
    metadata: new Map(metadata.map((line) => splitPair(withLineFeeds(line.slice('sops_'.length))))),
    decrypt(cipher, replace) {
      const decryptLine = (line: string) => {
        if (line.startsWith('#'))
          return `#${cipher.decrypt(line.slice(1), bytesOf(':'))?.bytes.toString('latin1') ?? line.slice(1)}`;
        const [name, value] = splitPair(line);
        const plain = decryptValue(cipher, withLineFeeds(value), `${name}:`, replace);
        return `${name}=${plain?.replaceAll('\n', '\\n') ?? value}`;
      };
      return bytesOf(own.map((line) => `${decryptLine(line)}\n`).join(''));
    },
  };
}

/** A section, a comment, or a name and its value, each with its line feed. Names and values may be quoted. */
const iniItem = /\[(.*)\]\n|[;#][^\n]*\n|("""[^\n]*?"""|`[^`\n]*`|[^=\n]*?)( *= ?)("""[\s\S]*?"""|[^\n]*)\n/g;

const unquoted = (text: string) => /^("""|[`"'])([\s\S]*)\1$/.exec(text)?.[2] ?? text;

/** As the INI library of SOPS does. */
function quoted(value: string): string {
  if (/[\n`]/.test(value)) return `"""${value}"""`;
  if (/[#;]/.test(value)) return `\`${value}\``;
  return /^[ \t\r]|[ \t\r]$/.test(value) ? `"${value}"` : value;
}

/** The result has the layout of the encrypted file, without its comments. */
export function parseINIFile(content: Buffer): SopsFile {
  const text = content.toString('latin1');
  const start = text.lastIndexOf('[sops]\n');
  const fields = `${text.slice(start)}\n`.matchAll(iniItem);
  return {
    metadata: new Map(fields.map(([, , name = '', , value = '']) => [name, withLineFeeds(unquoted(value))])),
    decrypt(cipher, replace) {
      let section = 'DEFAULT';
      const decryptItem = (item: string, header?: string, name?: string, equals = '', value = '') => {
        section = header ?? section;
        if (name === undefined) return header === undefined ? '' : item;
        const plain = decryptValue(cipher, unquoted(value), `${section}:${unquoted(name)}:`, replace);
        return plain === undefined ? item : `${name}${equals}${quoted(plain)}\n`;
      };
      return bytesOf(text.slice(0, start).replace(/\n\n$/, '\n').replace(iniItem, decryptItem));
    },
  };
}
