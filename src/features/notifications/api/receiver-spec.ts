import { randomBytesOf, readCertificates } from '../../../model/certificates/pem.js';
import { joinPEM } from '../../../model/certificates/pem-blocks.js';
import { messageOf } from '../../../model/errors.js';
import type { Random } from '../../../model/random.js';
import type { ReceiverSettings, ReceiverSpec } from '../../../model/types.js';
import { formatDuration } from '../../../model/units.js';
import { checkOneOf, fail } from '../../../model/validate/check.js';
import { checkObjectName } from '../../../model/validate/names.js';
import { signingKeyPrefix } from '../formats/webhook.js';
import { heartbeatInterval_ms_default, receiverFormats, receiverSeverities } from '../receiver-choices.js';

const secretLength_max = 4_096;
const rootsLength_max = 65_536;
const interval_ns = { min: 1e9, byDefault: heartbeatInterval_ms_default * 1e6, max: 86_400e9 };
/** As Standard Webhooks has it. */
const key_bytes = { min: 24, generated: 32, max: 64 };

/** What is stored for the settings, over those of `before` in an update. Throws `invalid-argument`, and quotes no secret in it. */
export function receiverSpecOf(
  given: ReceiverSettings,
  before: ReceiverSpec | undefined,
  random: Random,
): ReceiverSpec {
  const text = (field: Exclude<keyof ReceiverSettings, 'Interval' | `Includes${string}`>) =>
    given[field] ?? before?.[field] ?? '';
  const [Name, Format, Token] = [text('Name'), text('Format'), text('Token')];
  for (const field of ['Name', 'Format'] as const) {
    if (before && text(field) !== before[field]) fail(field, 'it cannot be changed: add another receiver');
  }
  checkObjectName('Name', Name);
  checkOneOf('Format', Format, receiverFormats);
  const address = parseAddress(text('URL'), Format);
  checkToken(Token, address);
  if (before?.Token && typeof given.Token !== 'string' && address.origin !== new URL(before.URL).origin)
    fail(
      'Token',
      `the current token is not sent to another server: specify a token for ${address.origin}, or remove the token`,
    );
  const subscription = (field: 'IncludesDeployments' | 'IncludesImageUpdates') => {
    if (given[field] && Format === 'heartbeat') fail(field, 'a heartbeat carries no messages');
    return given[field] ?? before?.[field] ?? false;
  };
  return {
    Name,
    Format,
    URL: address.href,
    Token,
    SigningKey: signingKeyOf(text('SigningKey'), Format, random),
    Severity: severityOf(text('Severity'), Format),
    Interval: intervalOf(given.Interval ?? before?.Interval ?? 0, Format),
    RootsPEM: rootsOf(text('RootsPEM'), address),
    IncludesLogs: includesLogs(given.IncludesLogs ?? before?.IncludesLogs, Format),
    IncludesDeployments: subscription('IncludesDeployments'),
    IncludesImageUpdates: subscription('IncludesImageUpdates'),
  };
}

/** What is allowed, but hardly meant. */
export function receiverWarnings({ URL: text, Format }: ReceiverSpec): string[] {
  const { protocol, hostname, pathname } = new URL(text);
  const isDiscord = /(?:^|\.)discord(?:app)?\.com$/.test(hostname);
  const isChat = isDiscord || hostname === 'hooks.slack.com';
  return [
    protocol === 'http:' && 'with http://, the URL and the messages are sent unencrypted',
    isChat && Format !== 'slack' && `${hostname} accepts only the format slack`,
    isDiscord &&
      !/\/slack\/?$/.test(pathname) &&
      "Discord accepts Slack's format only at the webhook URL followed by /slack",
    hostname === 'ntfy.sh' && Format !== 'ntfy' && 'ntfy.sh is meant for the format ntfy',
    /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(hostname) &&
      `${hostname} refers to whichever manager is the leader at the time`,
  ].filter((warning) => warning !== false);
}

function parseAddress(text: string, format: string): URL {
  if (text === '') fail('URL', 'a URL is required');
  if (text.length > secretLength_max) fail('URL', `at most ${secretLength_max} characters`);
  // The parser would drop line breaks, and so make one address of two.
  if (/[\s\p{Cc}]/u.test(text)) fail('URL', 'it must be a single URL, without spaces or line breaks');
  if (text.includes('#')) fail('URL', 'what follows # would not be sent: leave it out, or write %23');
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) fail('URL', 'expected https://HOST/… or http://HOST/…');
  const address = new URL(text);
  try {
    decodeURIComponent(`${address.username}:${address.password}`);
  } catch {
    fail('URL', 'write % in the user name and password as %25');
  }
  if (format === 'ntfy' && !/\/[\w-]{1,64}$/.test(address.pathname))
    fail('URL', 'it must end with the topic, of up to 64 letters, digits, - and _: https://ntfy.example.com/TOPIC');
  return address;
}

function checkToken(token: string, { username, password }: URL): void {
  if (token === '') return;
  if (token.length > secretLength_max || /[^!-~]/.test(token))
    fail('Token', `expected up to ${secretLength_max} ASCII characters without spaces, and without "Bearer"`);
  if (username + password !== '')
    fail('Token', 'the URL already contains credentials: use either credentials or a token');
}

function signingKeyOf(key: string, format: string, random: Random): string {
  if (format !== 'webhook') return key === '' ? '' : fail('SigningKey', 'only the format webhook is signed');
  if (key === '') return signingKeyPrefix + randomBytesOf(random, key_bytes.generated).toString('base64');
  const bytes = Buffer.from(key.slice(signingKeyPrefix.length), 'base64');
  if (
    key !== signingKeyPrefix + bytes.toString('base64') ||
    bytes.length < key_bytes.min ||
    bytes.length > key_bytes.max
  )
    fail('SigningKey', `expected ${signingKeyPrefix} and the base64 of ${key_bytes.min} to ${key_bytes.max} bytes`);
  return key;
}

function severityOf(severity: string, format: string): string {
  if (format === 'heartbeat') return severity === '' ? '' : fail('Severity', 'a heartbeat does not report problems');
  checkOneOf('Severity', severity, ['', ...receiverSeverities]);
  return severity || receiverSeverities[0];
}

function includesLogs(given: boolean | undefined, format: string): boolean {
  if (given && format === 'heartbeat') fail('IncludesLogs', 'a heartbeat does not report problems');
  return given ?? format !== 'heartbeat';
}

function intervalOf(given_ns: number, format: string): number {
  if (format !== 'heartbeat') return given_ns === 0 ? 0 : fail('Interval', 'only the format heartbeat has an interval');
  if (given_ns === 0) return interval_ns.byDefault;
  if (given_ns < interval_ns.min || given_ns > interval_ns.max)
    fail('Interval', `${formatDuration(given_ns)} is not between 1s and 24h`);
  return given_ns;
}

/** Only the certificates: they are shown, and the same file may have a private key. */
function rootsOf(pem: string, { protocol }: URL): string {
  if (pem === '') return '';
  if (protocol !== 'https:') fail('RootsPEM', 'CA certificates require an https:// URL');
  if (pem.length > rootsLength_max) fail('RootsPEM', `at most ${rootsLength_max} characters`);
  try {
    return joinPEM(...readCertificates(pem).map(String));
  } catch (thrown) {
    return fail('RootsPEM', messageOf(thrown));
  }
}
