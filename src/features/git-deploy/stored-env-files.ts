import { decodeLossy, decodeText } from '../../model/text-files.js';

// A stack's variables are one text in the format of `.env`, which the dashboard can edit. A comment in it begins each file that has another name.

export interface StoredEnvFile {
  /** With slashes. Relative to where the command ran: the project's directory, or the top of the repository. */
  name: string;
  text: string;
}

const heading = '# stored env file: ';

/** A file whose lines end with a carriage return alone is recognised only while it has no line feed. */
const withLineFeeds = (text: string) => (text.includes('\n') ? text : text.replaceAll('\r', '\n'));

/** Invalid bytes are replaced: check with `readDotenv` that only comments have any. */
export function joinEnvFiles(files: readonly (readonly [name: string, content: Buffer])[]): string {
  if (files.every(([, content]) => content.length === 0)) return '';
  const headingOf = (name: string, at: number) => (at === 0 && name === '.env' ? '' : `${heading}${name}\n`);
  return files.map(([name, content], at) => headingOf(name, at) + withLineFeeds(decodeLossy(content))).join('\n');
}

export function splitEnvFiles(variables: string): StoredEnvFile[] {
  const [first = '', ...rest] = withLineFeeds(variables).split(new RegExp(`(?:^|\\n)${heading}(.+)\\r?\\n`));
  const files = first === '' ? [] : [{ name: '.env', text: first }];
  for (let at = 0; at < rest.length; at += 2) files.push({ name: rest[at]!.trim(), text: rest[at + 1]! });
  return files;
}

/** Invalid bytes of UTF-8 stay, because the reader of env files decides whether they matter. */
export function appendVariables(content: Buffer, path: string, variables: string): Buffer {
  const utf8 = content.includes(0) ? Buffer.from(decodeText(content, path)) : content;
  return Buffer.concat([Buffer.from(withLineFeeds(utf8.toString('latin1')), 'latin1'), Buffer.from(`\n${variables}`)]);
}
