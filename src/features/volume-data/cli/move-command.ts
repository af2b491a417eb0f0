import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, textFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import { dryRunFlag, dryRunQuery } from '../../../cli/base/output/dry-run.js';
import { createProgressLines, type ProgressLines, silentLines } from '../../../cli/base/output/progress-lines.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { getNode } from '../../../cli/node/common.js';
import { hasEnded } from '../move-words.js';
import { cancelMoves, failureText, followMoves, planText, reportMoves, successText } from './follow-moves.js';
import { explainOldDaemon, type Move, patiently, rateFlag } from './move-client.js';

const cancelFlag = booleanFlag('cancel', 'Cancel the move that is under way');
const fromFlag = textFlag('from', 'The node that has the volume, if several have one of its name', { values: 'node' });
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the move to end', { short: 'd' });
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
const moveDryRunFlag = { ...dryRunFlag, usage: 'Show what would move, and its size (--dry-run=json for JSON)' };

export const volumeMove: CommandSpec = {
  usage: '[OPTIONS] VOLUME [NODE]',
  flags: [cancelFlag, detachFlag, moveDryRunFlag, fromFlag, quietFlag, rateFlag],
  async run(context, values, [volume = '', Node]) {
    const lines = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
    const [from, dryRun] = [values.get(fromFlag), values.get(moveDryRunFlag)];
    if (values.get(cancelFlag)) {
      if (dryRun !== undefined) throw new CliError('--cancel has no dry run', { exitCode: 125 });
      return cancel(context, volume, from, lines);
    }
    const query = { node: from, ...(dryRun !== undefined && dryRunQuery) };
    const body = { Node, Rate: values.get(rateFlag) };
    const send = () => context.client.post<Move>(objectPath('shoal/volumes', volume, 'move'), { query, body });
    const start = () =>
      send().catch(async (thrown) => {
        if (thrown instanceof DaemonError && thrown.code === 'unavailable') return (await patiently(context, send))!;
        if (thrown instanceof DaemonError && thrown.code === 'invalid-argument' && from === undefined)
          throw new CliError(thrown.message.replace(/give its node or its ID$/, 'choose one with --from'));
        return explainOldDaemon(context, thrown);
      });
    if (dryRun !== undefined) return printPlan(context, await start(), dryRun);
    if (values.get(detachFlag)) return void context.out.write(`${(await start()).ID}\n`);
    const { moves, isInterrupted } = await interruptible(context, async (signal) => ({
      moves: await followMoves(context, [await start()], lines, { signal }),
      isInterrupted: signal.aborted,
    }));
    reportMoves(isInterrupted ? await cancelMoves(context, moves, lines) : moves, lines, { isInterrupted });
  },
};

function printPlan(context: CommandContext, move: Move, form: 'text' | 'json'): void {
  if (form === 'json') return void context.out.write(`${JSON.stringify(move, undefined, 4)}\n`);
  printWarnings(context, move);
  context.out.write(`Dry run: nothing was changed.\n${planText(move)}\n`);
}

async function cancel(context: CommandContext, reference: string, from: string | undefined, lines: ProgressLines) {
  const { Moves } = await context.client
    .get<{ Moves: Move[] }>('/shoal/volume-moves')
    .catch((thrown) => explainOldDaemon(context, thrown));
  const nodeID = from && (await getNode(context, from)).ID;
  const found = Moves.filter(
    (move) =>
      !hasEnded(move) &&
      (move.ID === reference || move.Volumes?.includes(reference)) &&
      (!nodeID || move.FromNodeID === nodeID),
  );
  if (found.length === 0) throw new CliError(`no move of ${reference} is under way`);
  if (found.length > 1) {
    const nodes = found.map(({ FromNode }) => FromNode).join(', ');
    throw new CliError(`${reference} is moving from several nodes (${nodes}): choose one with --from`);
  }
  const [move] = await cancelMoves(context, found, lines);
  if (move!.Phase === 'done') throw new CliError(`It was too late to cancel.\n${successText(move!)}`);
  lines.message(failureText(move!));
}
