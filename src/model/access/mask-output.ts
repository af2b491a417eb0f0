// All output of tasks, hooks and helper programs passes `maskOutput` before Shoal stores or sends it. Shorten it only afterwards: half a secret is
// not recognized. test/unit/program-output.test.ts lists who reads such output.
import { splitPair } from '../text.js';
import type { ContainerSpec } from '../types.js';
import { maskedNamesOf } from './masked-settings.js';
import { cover } from './secret-forms.js';
import { concealPair, concealValue, isSecretName } from './secret-text.js';

/** Colours, cursor movements, window titles and other strings for the terminal. */
const escapeSequence = /(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b[\]PX^_][^\x07\x1b\n]*(?:\x07|\x1b\\)|\x1b[()][0-~]/g;
const privateKey = /-----BEGIN [A-Z ]*PRIVATE KEY[\s\S]*?(?:-----END [A-Z ]*-----|$)/g;
/** Shorter values occur in any text. A guess, such as a variable that is named like a secret, may also be `true`. */
const secretLength_min = { certain: 4, guessed: 6 };
/** Searching takes up to the square of a line's length. Of a longer line both ends stay, without the margins in which a secret may have been cut. */
const lineLength = { max: 4_096, margin: 512 };
/** Of larger secrets only whole lines are looked for. */
const searchedSecretLength_max = 16_384;
const tail_bytes_max = 32_768;

/** Plain text without the `secrets` that the program was given, and without anything that looks like a secret. */
export function maskOutput(output: string, secrets: readonly string[]): string {
  // Escape sequences go first, since one may highlight a part of a secret.
  return maskKnown(plainText(output), secrets).replace(privateKey, cover).split('\n').map(maskLine).join('\n');
}

/** Without anything that a terminal would act on, except line feeds. */
export function plainText(text: string): string {
  return text
    .replace(escapeSequence, '')
    .replace(/\r\n?/g, '\n')
    .replace(/(?!\n)[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, ' ');
}

/** Covers the secrets and their parts: as they are, in URLs, in JSON and in base64. Alone it suits errors of the engine, which guessing would garble. */
export function maskKnown(text: string, secrets: readonly string[]): string {
  const forms = secrets.flatMap(partsOf).flatMap((part) => {
    const bytes = Buffer.from(part);
    const encoded = [encodeURIComponent(bytes.toString()), JSON.stringify(part).slice(1, -1), bytes.toString('base64')];
    return [plainText(part).trim(), ...encoded];
  });
  return [...new Set(forms)]
    .filter((form) => form.length >= secretLength_min.certain)
    .sort((a, b) => b.length - a.length) // one may contain another
    .reduce((rest, form) => rest.replaceAll(form, cover), text);
}

/** A secret may be a URL or a file of settings, of which a program prints one line or only the password. */
function partsOf(secret: string): string[] {
  const whole = secret.trim();
  if (whole.length < secretLength_min.certain) return [];
  const lines = whole.split('\n').map((line) => line.trim());
  return [secret, whole, ...lines.filter(isLongEnough), ...secretsWithin(whole)];
}

const isLongEnough = (guess: string) => guess.length >= secretLength_min.guessed;

const wordsOf = (line: string) => line.split(/(?:^|\s)-[a-z]|[\s"',:;=@&\\]/i);

/** What looks like a secret in a variable, a command line or a file. */
export function secretsWithin(text: string): string[] {
  if (text.length > searchedSecretLength_max) return [];
  return text.split('\n').flatMap((line) => {
    const [name, value] = splitPair(line);
    // All of DSN=postgres://app:password@db is covered, but that does not make a secret of `postgres`.
    if (/^\w+$/.test(name) && concealValue(name, value) === cover)
      return [value.trim().replace(/^(["'])(.*)\1$/, '$2')].filter(isLongEnough);
    const shown = new Set(wordsOf(concealPair(line)));
    return wordsOf(line).filter((word) => isLongEnough(word) && !shown.has(word));
  });
}

/** Those in its environment, command, health check and hooks, and the listed options of its volumes. */
export function secretsInSpec(container: ContainerSpec | null | undefined): string[] {
  if (!container) return [];
  const { Env, Command, Args, Healthcheck, OptionLabels, Mounts } = container;
  const listed = maskedNamesOf(container);
  const named = Env.map(splitPair).flatMap(([name, value]) =>
    isSecretName(name) || listed.includes(name) ? value : [],
  );
  const [command, healthcheck] = [[...Command, ...Args].join(' '), Healthcheck?.Test.join(' ') ?? ''];
  const texts = Object.entries({ ...OptionLabels, command, healthcheck });
  const options = Mounts.flatMap(({ VolumeOptions }) => Object.entries(VolumeOptions?.DriverConfig?.Options ?? {}));
  return [
    ...named.filter(isLongEnough),
    ...options.flatMap(([name, text]) => (listed.includes(name) ? [text, ...wordsOf(text)].filter(isLongEnough) : [])),
    ...Env.flatMap(secretsWithin),
    ...texts.flatMap(([name, text]) => [
      ...secretsWithin(text),
      ...(listed.includes(name) ? wordsOf(text).filter(isLongEnough) : []),
    ]),
  ];
}

/** For a command that inherits the daemon's environment. */
export const secretsInEnvironment = (variables: Readonly<Record<string, string | undefined>>): string[] =>
  Object.entries(variables).flatMap(([name, value]) =>
    /^(?:OLD)?PWD$/.test(name) ? [] : secretsWithin(`${name}=${value}`),
  );

function maskLine(line: string): string {
  if (line.length <= lineLength.max) return concealPair(line);
  const start = concealPair(line.slice(0, lineLength.max)).slice(0, -lineLength.margin);
  const end = concealPair(line.slice(-lineLength.max)).slice(lineLength.margin).slice(-lineLength.margin);
  return `${start}…${end.replace(/^\S*/, '')}`;
}

/** Collects the end of a program's output, far more than is ever quoted. */
export class OutputTail {
  #bytes = Buffer.alloc(0);

  add(chunk: Uint8Array): void {
    this.#bytes = Buffer.concat([this.#bytes, chunk]).subarray(-tail_bytes_max);
  }

  /** For `maskOutput`. It lacks the start, where a secret may have been cut. */
  get unmasked(): string {
    const text = this.#bytes.toString();
    return this.#bytes.length < tail_bytes_max ? text : text.replace(/^[^\r\n]{0,16384}\S*/, '…');
  }
}
