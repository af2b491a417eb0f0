import { objectPath } from '../../../cli/base/client/client.js';
import { patiently } from '../../../cli/base/client/patiently.js';
import { booleanFlag, textFlag } from '../../../cli/base/command-line/flag.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { dryRunFlag, dryRunQuery } from '../../../cli/base/output/dry-run.js';
import { createProgressLines, silentLines } from '../../../cli/base/output/progress-lines.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { withPathOperands } from '../../../cli/volume/path-operands.js';
import { cancelChange, followToEnd, printPlan } from './follow-moves.js';
import type { Move } from './move-client.js';
import { replacementText } from './move-texts.js';

const cancelFlag = booleanFlag('cancel', 'Cancel the promotion in progress');
const copyFlag = textFlag('copy', "ID of the complete copy to promote; also works while the volume's node is up");
const fromFlag = textFlag('from', 'Node that had the volume, if the name exists on several nodes', { values: 'node' });
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the tasks to run', { short: 'd' });
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
const planFlag = { ...dryRunFlag, usage: 'Show the copy, and what would be lost (--dry-run=json for JSON)' };

export const volumePromote = withPathOperands({
  usage: '[OPTIONS] VOLUME',
  flags: [cancelFlag, copyFlag, detachFlag, planFlag, fromFlag, quietFlag],
  async run(context, values, [volume = '']) {
    const lines = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
    const [from, dryRun] = [values.get(fromFlag), values.get(planFlag)];
    if (values.get(cancelFlag)) {
      if (dryRun !== undefined) throw new CliError('--cancel cannot be combined with --dry-run', { exitCode: 125 });
      return cancelChange(context, 'promotion', volume, from, lines);
    }
    const query = { node: from, ...(dryRun !== undefined && dryRunQuery) };
    const body = { Copy: values.get(copyFlag) };
    const send = () => context.client.post<Move>(objectPath('shoal/volumes', volume, 'promote'), { query, body });
    const start = () =>
      send().catch(async (thrown) => {
        // The node that is lost may have been the leader.
        if (thrown instanceof DaemonError && thrown.code === 'unavailable') return (await patiently(context, send))!;
        throw thrown;
      });
    if (dryRun !== undefined) return printPlan(context, await start(), dryRun);
    const begin = async () => {
      const promotion = await start();
      printWarnings(context, promotion);
      return promotion;
    };
    if (values.get(detachFlag)) return void context.out.write(`${(await begin()).ID}\n`);
    const announce = async () => {
      const promotion = await begin();
      if (!values.get(quietFlag)) context.out.write(`${replacementText(promotion, context.clock.now(), false)}\n`);
      return promotion;
    };
    await followToEnd(context, announce, lines);
  },
});
