import type { MessageName } from '../../../model/encoding/codec.js';
import { stringifyJSON } from '../../../model/encoding/exact-json.js';
import { withExactIntegers } from '../../../model/encoding/int64.js';
import { booleanFlag, type FlagValues, textFlag } from '../command-line/flag.js';
import type { CommandContext } from '../context.js';
import { CliError, DaemonError } from '../errors.js';
import { parseTemplate } from './list-format.js';

export const inspectFormatFlag = textFlag(
  'format',
  "Format output using a custom template:\n'json':             Print in JSON format\n" +
    "'TEMPLATE':         Print output using the given Go template.\n" +
    'Refer to https://docs.docker.com/go/formatting/ for more information about formatting output with templates',
  { short: 'f', values: ['json'] },
);
export const prettyFlag = booleanFlag('pretty', 'Print the information in a human friendly format');

/** How `--format` prints a single response: as `describe` does, as JSON, or by a template. */
export async function rendererOf<T>(
  values: FlagValues,
  describe: (response: T) => string,
): Promise<(response: T) => string> {
  const format = values.get(inspectFormatFlag) ?? '';
  if (format === '') return describe;
  return format === 'json' ? JSON.stringify : parseTemplate(format);
}

export interface InspectOptions<T> {
  /** The type of the objects, to fill absent fields with zero values in templates, as in Go. */
  readonly message: MessageName;
  get(reference: string): Promise<T>;
  /** Absent where Docker has no `--pretty`. */
  pretty?(object: T): string | Promise<string>;
}

/**
 * Implements the `inspect` commands: JSON by default, `--format` and `--pretty`. Prints the objects it finds
 * before it fails for missing ones.
 */
export async function inspectObjects<T>(
  context: CommandContext,
  values: FlagValues,
  references: readonly string[],
  options: InspectOptions<T>,
): Promise<void> {
  const format = values.get(inspectFormatFlag) ?? '';
  const pretty = values.get(prettyFlag) ?? false;
  if (pretty && format !== '') throw new CliError('--format is incompatible with human friendly format');
  const render = format === '' || format === 'json' ? undefined : await objectTemplate(format, options.message);
  const found: T[] = [];
  const missing: string[] = [];
  for (const reference of references) {
    try {
      found.push(await options.get(reference));
    } catch (thrown) {
      if (!(thrown instanceof DaemonError)) throw thrown;
      missing.push(thrown.message);
    }
  }
  if (pretty && options.pretty !== undefined) {
    const parts: string[] = [];
    for (const object of found) parts.push(await options.pretty(object));
    context.out.write(parts.join('\n\n'));
  } else if (render !== undefined) {
    const text = found.map((object) => `${render(object)}\n`).join('');
    context.out.write(context.out.isTTY ? text : Buffer.from(text)); // scripts get values exactly, such as a config's data
  } else if (format === 'json')
    context.out.write(found.map((object) => `${stringifyJSON(withExactIntegers(object))}\n`).join(''));
  else context.out.write(`${stringifyJSON(withExactIntegers(found), 4)}\n`);
  if (missing.length > 0) throw new CliError(missing.join('\n'));
}

/** A template for API objects whose absent fields are zero values. */
async function objectTemplate(format: string, message: MessageName): Promise<(object: unknown) => string> {
  const template = await parseTemplate(format);
  const { fillZeroValues } = await import('./zero-values.js');
  return (object) => template(fillZeroValues(message, object));
}
