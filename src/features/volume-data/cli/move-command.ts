import { objectPath } from '../../../cli/base/client/client.js';
import { patiently } from '../../../cli/base/client/patiently.js';
import { booleanFlag, textFlag } from '../../../cli/base/command-line/flag.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { dryRunFlag, dryRunQuery } from '../../../cli/base/output/dry-run.js';
import { createProgressLines, silentLines } from '../../../cli/base/output/progress-lines.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { withPathOperands } from '../../../cli/volume/path-operands.js';
import { cancelChange, followToEnd, printPlan } from './follow-moves.js';
import { type Move, rateFlag } from './move-client.js';

const cancelFlag = booleanFlag('cancel', 'Cancel the move in progress');
const fromFlag = textFlag('from', 'Node that has the volume, if the name exists on several nodes', { values: 'node' });
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the move to finish', { short: 'd' });
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
const moveDryRunFlag = { ...dryRunFlag, usage: 'Show what would move, and its size (--dry-run=json for JSON)' };

export const volumeMove = withPathOperands({
  usage: '[OPTIONS] VOLUME [NODE]',
  flags: [cancelFlag, detachFlag, moveDryRunFlag, fromFlag, quietFlag, rateFlag],
  async run(context, values, [volume = '', Node]) {
    const lines = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
    const [from, dryRun] = [values.get(fromFlag), values.get(moveDryRunFlag)];
    if (values.get(cancelFlag)) {
      if (dryRun !== undefined) throw new CliError('--cancel cannot be combined with --dry-run', { exitCode: 125 });
      return cancelChange(context, 'move', volume, from, lines);
    }
    const query = { node: from, ...(dryRun !== undefined && dryRunQuery) };
    const body = { Node, Rate: values.get(rateFlag) };
    const send = () => context.client.post<Move>(objectPath('shoal/volumes', volume, 'move'), { query, body });
    const start = () =>
      send().catch(async (thrown) => {
        if (thrown instanceof DaemonError && thrown.code === 'unavailable') return (await patiently(context, send))!;
        if (thrown instanceof DaemonError && thrown.code === 'invalid-argument' && from === undefined)
          throw new CliError(thrown.message.replace(/give its node or its ID$/, 'choose one with --from'));
        throw thrown;
      });
    if (dryRun !== undefined) return printPlan(context, await start(), dryRun);
    const begin = async () => {
      const move = await start();
      printWarnings(context, move);
      return move;
    };
    if (values.get(detachFlag)) return void context.out.write(`${(await begin()).ID}\n`);
    await followToEnd(context, begin, lines);
  },
});
