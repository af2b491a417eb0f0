import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import { booleanFlag, type FlagValues, textFlag, valueFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { parseDuration } from '../base/output/units.js';

export const followFlag = booleanFlag('follow', 'Follow log output', { short: 'f' });
const sinceFlag = textFlag(
  'since',
  'Show logs since timestamp (e.g. "2013-01-02T13:23:37Z") or relative (e.g. "42m" for 42 minutes)',
);
const tailFlag = valueFlag(
  'tail',
  'string',
  'Number of lines to show from the end of the logs',
  (word) => {
    if (word !== 'all' && parseUnsignedInteger(word) === undefined) throw new Error('use a number of lines, or all');
    return word;
  },
  { short: 'n', defaultText: '"all"' },
);
const untilFlag = textFlag(
  'until',
  'Show logs before a timestamp (e.g. "2013-01-02T13:23:37Z") or relative (e.g. "42m" for 42 minutes)',
  { isShoalOnly: true },
);
const grepFlag = textFlag(
  'grep',
  'Show only lines that match a regular expression; start it with "(?i)" to ignore case',
  {
    isShoalOnly: true,
  },
);

export const logFilterFlags = [followFlag, grepFlag, sinceFlag, tailFlag, untilFlag];

/** The API's parameters for `logFilterFlags`. Throws `CliError`. */
export function logFilterQuery(values: FlagValues, now_ms: number) {
  const follow = values.get(followFlag) ?? false;
  const since = sinceSeconds(values.get(sinceFlag), now_ms);
  const until = sinceSeconds(values.get(untilFlag), now_ms, 'until');
  if (follow && until) throw new CliError('--until cannot be combined with --follow');
  if (Number(until) < Number(since))
    throw new CliError('--until must be later than --since, as in --since 2h --until 1h');
  return { follow, since, until, tail: values.get(tailFlag) ?? 'all', grep: values.get(grepFlag) || undefined };
}

/** Converts `--since` to Unix seconds, as the API expects. Throws for invalid values. */
export function sinceSeconds(since: string | undefined, now_ms: number, flag = 'since'): string | undefined {
  if (since === undefined || since === '') return undefined;
  if (/^\d+(\.\d{1,9})?$/.test(since)) return since;
  try {
    return String((now_ms - parseDuration(since) / 1e6) / 1000);
  } catch {
    const time = /^\d{4}-\d\d-\d\d/.test(since) ? Date.parse(since) : Number.NaN;
    if (Number.isNaN(time)) {
      throw new CliError(
        `invalid value for "${flag}": ${JSON.stringify(since)}: use a time such as 2013-01-02T13:23:37Z, or 42m`,
      );
    }
    return String(time / 1000);
  }
}
