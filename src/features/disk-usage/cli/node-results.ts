import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { compareNames } from '../../../cli/base/output/name-order.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import { formatBytes } from '../../../model/units.js';
import { countOf } from '../../../model/wording.js';
import type { NodeResult } from '../responses.js';

type Result = NodeResult<{ Warnings: string[]; UntaggedImages: number }>;

export const nodesQuery = (nodes: readonly string[]) => (nodes.length > 0 ? { nodes: nodes.join() } : {});

/** Sorted by name. */
export async function receiveResults<T extends Result>(response: Promise<T[]>): Promise<T[]> {
  return (await response).sort((a, b) => compareNames(a.Node, b.Node));
}

export const describeSize = (bytes: number | undefined, isEstimate = false): string =>
  bytes === undefined ? 'unknown' : `${isEstimate ? '~' : ''}${formatBytes(bytes)}`;

/** `nodes`: the arguments of the command. */
export function suggestUntagged({ err }: CommandContext, results: readonly Result[], nodes: readonly string[]): void {
  const count = results.reduce((sum, { UntaggedImages = 0 }) => sum + UntaggedImages, 0);
  if (count === 0) return;
  const command = ['shoal system prune --untagged --dry-run', ...nodes.map(quoteShellWord)].join(' ');
  err.write(
    `Not included: ${countOf(count, 'unused image')} without a tag, which Shoal has no record of pulling. See: ${command}\n`,
  );
}

/** Returns the names of the nodes that had any. */
export function printFailures({ err }: CommandContext, results: readonly Result[]): string[] {
  return results.flatMap(({ Node, Error: error, Warnings = [] }) => {
    const failures = error ? [error] : Warnings;
    for (const failure of failures) err.write(`${oneLine(`${Node}: ${failure}`)}\n`);
    return failures.length > 0 ? oneLine(Node) : [];
  });
}

export function requireAllNodes(context: CommandContext, results: readonly Result[]): void {
  const failed = printFailures(context, results);
  if (failed.length > 0)
    throw new CliError(
      `incomplete on ${failed.length} of ${countOf(results.length, 'node')}: ${abbreviatedList(failed)}`,
    );
}
