import {
  booleanFlag,
  choiceFlag,
  type Flag,
  type FlagValues,
  textFlag,
  valueFlag,
} from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { readContent } from '../../../cli/secrets-and-configs/common.js';
import { decodeText } from '../../../model/text-files.js';
import type { ReceiverSettings } from '../../../model/types.js';
import { parseDuration } from '../../../model/units.js';
import { receiverSeverities } from '../receiver-choices.js';

const fileFlag = (name: string, what: string) =>
  textFlag(name, `File containing ${what} ("-" for standard input)`, { values: 'file' });

const urlFlag = textFlag('url', 'URL of the receiver (use --url-file to keep it out of the shell history)');
const urlFileFlag = fileFlag('url-file', 'the URL of the receiver');
const tokenFileFlag = fileFlag('token-file', 'a token to send as "Authorization: Bearer"');
const keyFileFlag = fileFlag('signing-key-file', 'a webhook signing key, whsec_…, to use instead of a generated key');
const caFileFlag = fileFlag('ca-file', 'CA certificates to trust instead of the public CAs');
const severityFlag = choiceFlag(
  'severity',
  'Minimum severity of the problems to send: "warning" or "error"',
  receiverSeverities,
  'warning',
);
const intervalFlag = valueFlag(
  'interval',
  'duration',
  'Interval between heartbeat requests',
  (word) => {
    const interval_ns = parseDuration(word);
    if (interval_ns <= 0) throw new Error('must be above 0');
    return interval_ns;
  },
  { defaultText: '1m' },
);
const logsFlag = booleanFlag(
  'logs',
  'Include log lines and health check output of failed tasks (default); --logs=false omits them',
);
const deploymentsFlag = booleanFlag('deployments', 'Send the outcome of each stack deployment and rollback');
const imageUpdatesFlag = booleanFlag('image-updates', 'Send the outcome of each automatic image update');
const tokenRmFlag = booleanFlag('token-rm', 'Remove the bearer token');
const newKeyFlag = booleanFlag('new-signing-key', 'Generate and print a new webhook signing key');
const caRmFlag = booleanFlag('ca-rm', 'Remove the custom CA certificates, and trust the public CAs');

export const receiverSettingsFlags = [
  caFileFlag,
  deploymentsFlag,
  imageUpdatesFlag,
  intervalFlag,
  logsFlag,
  severityFlag,
  keyFileFlag,
  tokenFileFlag,
  urlFlag,
  urlFileFlag,
];
export const receiverResetFlags = [caRmFlag, newKeyFlag, tokenRmFlag];

/** Only those that the flags give. */
export async function readReceiverSettings(context: CommandContext, values: FlagValues) {
  const fromInput = [urlFileFlag, tokenFileFlag, keyFileFlag, caFileFlag].filter((flag) => values.get(flag) === '-');
  if (fromInput.length > 1)
    throw new CliError(`--${fromInput[0]!.name} and --${fromInput[1]!.name} cannot both read standard input`);
  /** `other`: a flag that gives the value without a file, or empties it. */
  const read = async (file: Flag<string>, other: Flag<string | boolean>) => {
    const [path, value] = [values.get(file), values.get(other)];
    if (path === undefined) return typeof value === 'string' ? value : value ? '' : undefined;
    if (value) throw new CliError(`--${file.name} and --${other.name} cannot be combined`);
    const text = decodeText(await readContent(context, path), path).trim();
    // The daemon would take an empty one for a removal.
    if (text === '') throw new CliError(`error reading from ${path}: data is empty`);
    return text;
  };
  return {
    URL: await read(urlFileFlag, urlFlag),
    Token: await read(tokenFileFlag, tokenRmFlag),
    SigningKey: await read(keyFileFlag, newKeyFlag),
    RootsPEM: await read(caFileFlag, caRmFlag),
    Severity: values.get(severityFlag),
    Interval: values.get(intervalFlag),
    IncludesLogs: values.get(logsFlag),
    IncludesDeployments: values.get(deploymentsFlag),
    IncludesImageUpdates: values.get(imageUpdatesFlag),
  } satisfies { [Field in keyof ReceiverSettings]?: unknown };
}
