import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, type FlagValues, valueFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, forEachReference } from '../../../cli/base/errors.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import { dryRunFlag, dryRunQuery, printPreview } from '../../../cli/base/output/dry-run.js';
import { createProgressLines, silentLines } from '../../../cli/base/output/progress-lines.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { formatDuration, parseDuration } from '../../../cli/base/output/units.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { printCostOfDrain } from '../../../cli/node/common.js';
import { waitUntilDrained } from '../../../cli/node/drain.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import { joinedNames } from '../../../model/text.js';
import type { NodeDrain } from '../../../model/types.js';
import { hasEnded, shownVolumes } from '../move-words.js';
import { cancelMoves, followMoves, reportMoves } from './follow-moves.js';
import { type Move, rateFlag } from './move-client.js';
import { planText, volumesOfMove } from './move-texts.js';

const timeoutFlag = valueFlag('timeout', 'duration', 'Fail if the node still runs tasks after this time', (text) => {
  const timeout_ms = parseDuration(text) / 1e6;
  if (timeout_ms <= 0) throw new Error('the time must be more than 0');
  return timeout_ms;
});
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the tasks to leave', { short: 'd' });
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
const keepDataFlag = booleanFlag(
  'keep-data',
  'Leave volumes on the node; their tasks stop until the node is active again',
);

interface DrainOptions {
  body: { KeepData: boolean | undefined; Rate: number | undefined; Avoid: readonly string[] };
  dryRun: 'text' | 'json' | undefined;
}

/** Drains nodes and waits until they run no task, so that the machines can be stopped. */
export const nodeDrain: CommandSpec = {
  usage: '[OPTIONS] NODE [NODE...]',
  flags: [timeoutFlag, detachFlag, quietFlag, keepDataFlag, rateFlag, dryRunFlag],
  async run(context, values, references) {
    const body = { KeepData: values.get(keepDataFlag), Rate: values.get(rateFlag), Avoid: references };
    const options = { body, dryRun: values.get(dryRunFlag) };
    const staying: string[] = [];
    const start = async () => {
      const moves: Move[] = [];
      await forEachReference(references, async (reference) => {
        const { Moves = [], Kept = [] } = await drain(context, reference, options);
        moves.push(...Moves);
        const names = Kept.flatMap(shownVolumes);
        if (names.length > 0) staying.push(`${reference} still has the data of ${joinedNames(names, 'and')}`);
      });
      return moves;
    };
    try {
      if (values.get(detachFlag) || options.dryRun !== undefined) await start();
      else await followDrain(context, values, references, start);
    } finally {
      const verb = options.dryRun === undefined ? 'wait' : 'would wait';
      for (const text of staying)
        context.err.write(`Warning: ${text}, whose tasks ${verb} until the node is active again.\n`);
    }
  },
};

async function followDrain(
  context: CommandContext,
  values: FlagValues,
  references: readonly string[],
  start: () => Promise<Move[]>,
): Promise<void> {
  const lines = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
  const [start_ms, timeout_ms] = [context.clock.monotonic(), values.get(timeoutFlag) ?? Number.POSITIVE_INFINITY];
  const stops = () => context.clock.monotonic() - start_ms >= timeout_ms;
  const followed = await interruptible(context, async (signal) => ({
    moves: await followMoves(context, await start(), lines, { signal, stops }),
    isInterrupted: signal.aborted,
  }));
  const { isInterrupted } = followed;
  const moves = isInterrupted ? await cancelMoves(context, followed.moves, lines) : followed.moves;
  const advice =
    'The drain still applies to all other tasks. Run this command again to move the remaining volumes, or add --keep-data to stop their tasks.';
  reportMoves(moves, lines, { isInterrupted, advice });
  const unfinished = moves.filter((move) => !hasEnded(move)).map(volumesOfMove);
  if (unfinished.length > 0) {
    const time = formatDuration(timeout_ms * 1e6);
    throw new CliError(`after ${time} these volumes are still moving: ${unfinished.join(', ')}. The drain continues.`);
  }
  if (isInterrupted) return lines.message('The nodes are being drained in the background.');
  // Lines below the messages: those above cannot be redrawn any more.
  const below = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
  await waitUntilDrained(context, references, below, { start_ms, timeout_ms });
}

async function drain(
  context: CommandContext,
  reference: string,
  { body, dryRun }: DrainOptions,
): Promise<ApiType<NodeDrain>> {
  const query = dryRun === undefined ? {} : dryRunQuery;
  const answer = await context.client.post<ApiType<NodeDrain>>(objectPath('shoal/nodes', reference, 'drain'), {
    query,
    body,
  });
  const { Moves = [], Kept = [], Preview = {} } = answer;
  if (dryRun === 'json') {
    context.out.write(`${JSON.stringify(answer, undefined, 4)}\n`);
    return answer;
  }
  for (const { Reason = '', ...kept } of Kept)
    context.err.write(
      `Warning: ${joinedNames(shownVolumes(kept), 'and')} cannot leave ${reference}: ${oneLine(Reason)}\n`,
    );
  for (const move of Moves) printWarnings(context, move);
  if (dryRun === undefined) {
    printCostOfDrain(context, Preview);
    context.out.write(`${reference}\n`);
    return answer;
  }
  printPreview(context, Preview, dryRun);
  for (const move of Moves) context.out.write(`${planText(move, context.clock.now())}\n`);
  return answer;
}
