// Finds what looks like a secret in the environment, arguments and labels: by its name, or by its form. The API covers it for those who may only look, the
// dashboard until the user wants to see it. In doubt it is covered.

import { concealForms, cover, passwordFlagsOf } from './secret-forms.js';

const secretNames = [
  /password|passwd|passphrase|passcode|pass(?![a-z])|pwd|secret|token|credential|signature|auth(?!ors?(?![a-z]))/i,
  /(?:api|private|access|account|signing|encryption|master)[-_.]?key/i,
  /(?:^|[-_.])(?:keys?|pw|dsn|salt|pepper|creds|mnemonic|jwt|sig|cert)(?:$|[-_.])/i,
  /(?:^|_|set-)cookie$/i,
  /[a-z](?:Key|Pw)(?![a-z])/,
];
/** Such a variable names a file that has the secret. */
const fileName = /[-_](?:file|path|dir)$/i;
/** A private key, or the hash of a password. */
const secretBlock = /-----BEGIN [A-Z ]*PRIVATE KEY|\$(?:apr1|2[aby]|5|6|argon2\w*)\$/;
/** Whoever knows the URL of such a variable can use it. */
const secretURLName =
  /hook|slack|discord|notif|apprise|shoutrrr|ntfy|heartbeat|healthchecks|(?<![a-z])(?:ping|push)(?![a-z])/i;

/** `NAME=`, `"name": `, `name: ` and `--name `, each before a value. */
const nameBeforeValue =
  /(?<![\w.-])(?:([\w.-]+)(?:[ \t]*=(?:[ \t]+(?![\w.-]+=))?|:[ \t]+)|\\{0,3}["']([\w.-]+)\\{0,3}["']\s*:\s*|(--?[\w.-]+)[ \t]+(?!-))/g;
/** Up to a space or the next separator outside of quotes; `Bearer` and the like belong to what follows. */
const plainValue =
  /(?:(?:bearer|basic) +)?(?:\\{1,3}"[^"]*"|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^\s;&"']|&(?![\w.-]+=)|["'](?=[^\s;,:}\])]))+/iy;
/** Behind a quoted name. */
const jsonValue = /\\{1,3}"[^"]*"|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^\s,}\]]+/y;
/** In `Server=db;Password=two words;`, a value ends at the semicolon. */
const valueInList = /"[^"]*"|'[^']*'|[^;]+/y;

/** Searching takes up to the square of the length; what is longer is covered as a whole. */
const textMax = 16_384;

/** Whether a variable, flag or label with this name has a secret as its value. */
export function isSecretName(name: string): boolean {
  return secretNames.some((one) => one.test(name)) && !fileName.test(name);
}

function isSecretValue(name: string, value: unknown): boolean {
  return (
    isSecretName(name) || (secretURLName.test(name) && typeof value === 'string' && /^["']?[\w+]+:\/\//.test(value))
  );
}

/** The value of a variable or label, with its secrets covered. */
export function concealValue(name: string, value: string): string {
  return value !== '' && isSecretValue(name, value) ? cover : concealText(value);
}

/** The same for `NAME=value`, or text without a name. */
export function concealPair(pair: string): string {
  const at = pair.indexOf('=');
  const name = pair.slice(0, Math.max(0, at));
  return at < 0 || !/^[\w./-]+$/.test(name) ? concealText(pair) : `${name}=${concealValue(name, pair.slice(at + 1))}`;
}

/** The same for arguments, where a value may follow its flag. */
export function concealArguments(words: readonly string[]): string[] {
  const flags = passwordFlagsOf(words.join(' '));
  return words.map((word, at) => {
    const flag = words[at - 1] ?? '';
    const isValue = /^--?[\w.-]+$/.test(flag) && !word.startsWith('-');
    if (isValue && (isSecretValue(flag, word) || flags.separate.includes(flag))) return cover;
    const attached = flags.attached.find((one) => word.startsWith(one) && word !== one);
    return attached ? attached + cover : concealPair(word);
  });
}

/** A command line, a connection string, JSON, or other text with secrets in it. */
function concealText(text: string): string {
  if (secretBlock.test(text)) return cover;
  const json = /^\s*[[{]/.test(text) ? concealJSON(text) : undefined;
  if (json !== undefined) return json;
  if (text.length > textMax) return cover;
  return concealNamedValues(concealForms(text));
}

function concealNamedValues(text: string): string {
  const isList = /;[ \t]*[\w -]+=/.test(text);
  const names = new RegExp(nameBeforeValue);
  let [concealed, end] = ['', 0];
  for (let match = names.exec(text); match !== null; match = names.exec(text)) {
    const start = names.lastIndex;
    if (!isSecretValue(match[1] ?? match[2] ?? match[3] ?? '', text.slice(start))) continue;
    const isInList = match[1] !== undefined && isList && /(?:^|;)\s*$/.test(text.slice(0, match.index));
    const form = isInList ? valueInList : match[2] === undefined ? plainValue : jsonValue;
    form.lastIndex = start;
    const value = form.exec(text)?.[0] ?? '';
    if (value === '') continue;
    concealed += `${text.slice(end, start)}${cover}`;
    end = start + value.length;
    names.lastIndex = end;
  }
  return concealed + text.slice(end);
}

/** Undefined for what is no JSON. JSON without secrets stays as it is written. */
function concealJSON(text: string): string | undefined {
  try {
    const value: unknown = JSON.parse(text);
    const concealed = JSON.stringify(concealItem(value, false));
    return concealed === JSON.stringify(value) ? text : concealed;
  } catch {
    return undefined;
  }
}

/** `isSecret`: by the name that the item has. */
function concealItem(item: unknown, isSecret: boolean): unknown {
  if (typeof item === 'string') return isSecret && item !== '' ? cover : concealPair(item);
  if (typeof item === 'number') return isSecret ? cover : item;
  if (typeof item !== 'object' || item === null) return item;
  if (Array.isArray(item)) {
    const isText = !isSecret && item.every((one) => typeof one === 'string');
    return isText ? concealArguments(item) : item.map((one) => concealItem(one, isSecret));
  }
  // Variables are also written as `{"name": "DB_PASSWORD", "value": "…"}`.
  const { name } = item as { name?: unknown };
  const isVariable = typeof name === 'string' && isSecretName(name);
  return Object.fromEntries(
    Object.entries(item).map(([key, value]) => [
      key,
      concealItem(value, isSecret || isSecretValue(key, value) || (isVariable && key === 'value')),
    ]),
  );
}
