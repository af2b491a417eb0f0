import { quoteShellWord } from '../../model/shell-words.js';

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** `1.5 GiB` */
export function bytesText(bytes: number): string {
  let [value, unit] = [bytes, 0];
  while (value >= 1024 && unit < units.length - 1) [value, unit] = [value / 1024, unit + 1];
  return `${value < 10 && unit > 0 ? value.toFixed(1).replace('.0', '') : Math.round(value)} ${units[unit]}`;
}

/** Up to two digits: `0.25`, `4` */
export function numberText(value: number): string {
  return String(Math.round(value * 100) / 100);
}

export { countOf } from '../../model/wording.js';

const steps: readonly (readonly [string, number])[] = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
  ['s', 1],
];

/** The largest unit only: `5 min` */
export function agoText(duration_ms: number): string {
  const seconds = Math.max(0, Math.round(duration_ms / 1000));
  const [unit, size] = steps.find(([, least]) => seconds >= least) ?? ['s', 1];
  return `${Math.floor(seconds / size)} ${unit}`;
}

/** The words of a command as one would type them in a shell, so that it shows where each one ends. */
export function commandLine(words: readonly string[] | undefined): string | undefined {
  return words?.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : quoteShellWord(word))).join(' ');
}

/** Who has made a request, by how the API knows them: `alice` has a token, `socket of node-1` is whoever may use that. */
export function actorText({
  Kind = '',
  Name = '',
  User,
}: Partial<Record<'Kind' | 'Name' | 'User', string | undefined>>): string {
  // The user is only the client's claim, so it never replaces what the daemon has verified.
  if (User) return `${User} (${actorText({ Kind, Name })})`;
  if (Kind === 'socket') return Name === '' ? 'socket' : `socket of ${Name}`;
  if (Kind === 'anonymous') return `anonymous at ${Name}`;
  return Kind === 'token' ? Name : `${Kind} ${Name}`;
}

/** The reader's time zone, in which all times are shown: `CET`, `GMT-5`. */
export function zoneName(): string {
  const parts = new Intl.DateTimeFormat('en-GB', { timeZoneName: 'short' }).formatToParts();
  return parts.find(({ type }) => type === 'timeZoneName')?.value ?? '';
}

/** `2 Jan 2026, 03:00:00 CET`. `time`: RFC 3339. */
export function exactTime(time: string): string {
  return new Date(time).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'long' });
}
