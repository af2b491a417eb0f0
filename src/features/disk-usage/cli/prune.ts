import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, choiceFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { dryRunFlag } from '../../../cli/base/output/dry-run.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { askYesOrNo } from '../../../cli/base/prompt.js';
import type { PruneReport } from '../../../model/types.js';
import { countOf } from '../../../model/wording.js';
import type { NodeResult } from '../responses.js';
import {
  describeSize,
  nodesQuery,
  printFailures,
  receiveResults,
  requireAllNodes,
  suggestUntagged,
} from './node-results.js';

type Result = NodeResult<PruneReport>;

/** Their IDs must fit in a URL. */
const nodesPerRequest = 200;

const dryRun = { ...dryRunFlag, usage: 'List what would be removed, without removing it (--dry-run=json for JSON)' };
const force = booleanFlag('force', 'Do not prompt for confirmation', { short: 'f' });
const format = choiceFlag('format', 'Output format', ['text', 'json'], 'text');
const untagged = booleanFlag(
  'untagged',
  'Also remove unused images without a tag that came from a registry, even if Shoal has no record of pulling them',
);

export const systemPrune: CommandSpec = {
  usage: '[OPTIONS] [NODE...]',
  flags: [dryRun, force, format, untagged],
  async run(context, values, nodes) {
    const prune = (isDryRun: boolean, targets: readonly string[] = nodes) => {
      const query = { ...nodesQuery(targets), untagged: values.get(untagged), dryRun: isDryRun || undefined };
      return receiveResults(context.client.post<Result[]>('/shoal/system/prune', { query }));
    };
    const isDryRun = values.has(dryRun);
    const asks = !isDryRun && !values.get(force);
    let results = await prune(isDryRun || asks);
    if (asks && results.some(removesAny)) {
      if (!(await isConfirmed(context, results))) return;
      // Not a node that has returned since the preview: nobody has seen its list.
      const confirmed = results.filter(removesAny).map(({ NodeID }) => NodeID);
      while (confirmed.length > 0) {
        const pruned = await prune(false, confirmed.splice(0, nodesPerRequest));
        results = results.map((preview) => pruned.find(({ NodeID }) => NodeID === preview.NodeID) ?? preview);
      }
    }
    if (values.get(format) === 'json' || values.get(dryRun) === 'json') {
      for (const result of results) context.out.write(`${JSON.stringify(result)}\n`);
    } else {
      context.out.write(describe(results, { isDryRun, listsImages: !asks }));
      suggestUntagged(context, results, nodes);
    }
    requireAllNodes(context, results);
  },
};

const removesAny = ({ Images = [], BuildCacheRecords = 0 }: Result) => Images.length + BuildCacheRecords > 0;

async function isConfirmed(context: CommandContext, preview: readonly Result[]): Promise<boolean> {
  context.err.write(describe(preview, { isDryRun: true, listsImages: true }));
  printFailures(context, preview);
  const answer = await askYesOrNo(context.input, context.err, 'Are you sure you want to continue?');
  if (answer === undefined) throw new CliError('nothing was removed: confirm with "y", or use --force');
  return answer;
}

function describe(
  results: readonly Result[],
  { isDryRun, listsImages }: Record<'isDryRun' | 'listsImages', boolean>,
): string {
  const reached = results.filter((result) => !result.Error);
  if (reached.length === 0) return '';
  const lines = reached.flatMap((result) => {
    const { Node, Images = [], BuildCacheRecords = 0, Reclaimed, IsEstimate, Warnings } = result;
    if (!removesAny(result)) return `${Node}: nothing ${Warnings?.length ? 'was removed' : 'to remove'}`;
    const cache = BuildCacheRecords > 0 ? ` and ${countOf(BuildCacheRecords, 'build cache record')}` : '';
    const what = `${countOf(Images.length, 'image')}${cache} (${describeSize(Reclaimed, IsEstimate)})`;
    const names = Images.map(({ ID, Names }) => `  ${(Names[0] ?? ID).replace(/(sha256:\w{12})\w+$/, '$1')}`);
    return [`${Node}: ${isDryRun ? 'would remove' : 'removed'} ${what}`, ...(listsImages ? names.sort() : [])];
  });
  const total_bytes = reached.reduce((sum, { Reclaimed = 0 }) => sum + Reclaimed, 0);
  const total = describeSize(
    total_bytes,
    reached.some(({ IsEstimate }) => IsEstimate),
  );
  return `${lines.map(oneLine).join('\n')}\nTotal ${isDryRun ? 'reclaimable' : 'reclaimed'} space: ${total}\n`;
}
