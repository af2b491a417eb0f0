import { patiently } from '../../../cli/base/client/patiently.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import type { ProgressLines } from '../../../cli/base/output/progress-lines.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { formatBytes } from '../../../cli/base/output/units.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { getNode } from '../../../cli/node/common.js';
import type { ChangeKind } from '../../../model/types.js';
import { hasEnded } from '../move-words.js';
import { type Move, pathOfMove } from './move-client.js';
import { failureText, planText, successText, titleOfMove } from './move-texts.js';

// A move here is a change of any kind: also a promotion or a restore.

const poll_ms = 200;
const interruptedExitCode = 130;

/** Nothing more is to come of it. */
function isSettled({ Phase, Starting = [] }: Move): boolean {
  return Phase === 'failed' || (Phase === 'done' && (Starting.length === 0 || Starting.some((one) => one.HasFailed)));
}

/** Shows the moves until each has failed or its tasks run again, or until `stops` or `signal` says so. Returns them as last seen. */
export async function followMoves(
  context: CommandContext,
  given: readonly Move[],
  lines: ProgressLines,
  { signal, stops }: { signal?: AbortSignal; stops?(moves: readonly Move[]): boolean },
): Promise<Move[]> {
  const moves = [...given];
  for (;;) {
    for (const move of moves) lines.show({ id: titleOfMove(move), text: progressText(move) });
    if (moves.every(isSettled) || signal?.aborted || stops?.(moves)) return moves;
    await context.sleep(poll_ms, signal);
    for (const [at, move] of moves.entries()) {
      if (isSettled(move)) continue;
      moves[at] = (await patiently(context, () => context.client.get<Move>(pathOfMove(move)), signal)) ?? move;
    }
  }
}

function progressText({ Phase, Message = '', TotalBytes = -1, Starting = [] }: Move): string {
  if (Phase === 'done' && Starting.length > 0)
    return `${Message}; ${Starting.map(({ Name, Message }) => `${Name}: ${Message}`).join('; ')}`;
  return Phase === 'filling' && TotalBytes > 0 ? `${formatBytes(TotalBytes)}, ${Message}` : Message;
}

/** Returns them once they have ended: one that was all but done may not fail. */
export async function cancelMoves(
  context: CommandContext,
  moves: readonly Move[],
  lines: ProgressLines,
): Promise<Move[]> {
  const cancelled: Move[] = [];
  for (const move of moves) {
    const cancel = () => context.client.post<Move>(`${pathOfMove(move)}/cancel`);
    cancelled.push(hasEnded(move) ? move : (await patiently(context, cancel))!);
  }
  return followMoves(context, cancelled, lines, { stops: (all) => all.every(hasEnded) });
}

/** Says where the data is now. Throws if a move has failed, or a task after it, or the user has interrupted them. `advice`: for a failed move. */
export function reportMoves(
  moves: readonly Move[],
  lines: ProgressLines,
  { isInterrupted, advice }: { isInterrupted: boolean; advice?: string },
): void {
  const failures: string[] = [];
  for (const move of moves) {
    if (move.Phase === 'failed') failures.push(failureText(move));
    if (move.Phase !== 'done') continue;
    lines.message(successText(move));
    for (const { Name, Message = '', HasFailed } of move.Starting ?? [])
      if (HasFailed) failures.push(`${Name} has failed on ${move.ToNode}: ${oneLine(Message)}`);
  }
  if (advice !== undefined && moves.some(({ Phase }) => Phase === 'failed')) failures.push(advice);
  if (failures.length > 0)
    throw new CliError(failures.join('\n'), isInterrupted ? { exitCode: interruptedExitCode } : {});
}

/** Follows what `start` begins, cancels it at Ctrl-C, and reports its end. */
export async function followToEnd(
  context: CommandContext,
  start: () => Promise<Move>,
  lines: ProgressLines,
): Promise<void> {
  const { moves, isInterrupted } = await interruptible(context, async (signal) => ({
    moves: await followMoves(context, [await start()], lines, { signal }),
    isInterrupted: signal.aborted,
  }));
  reportMoves(isInterrupted ? await cancelMoves(context, moves, lines) : moves, lines, { isInterrupted });
}

export function printPlan(context: CommandContext, move: Move, form: 'text' | 'json'): void {
  if (form === 'json') return void context.out.write(`${JSON.stringify(move, undefined, 4)}\n`);
  printWarnings(context, move);
  context.out.write(`Dry run: nothing was changed.\n${planText(move, context.clock.now())}\n`);
}

/** For `--cancel`. `reference`: the name of a volume, or the ID of the change. */
export async function cancelChange(
  context: CommandContext,
  kind: ChangeKind,
  reference: string,
  from: string | undefined,
  lines: ProgressLines,
): Promise<void> {
  const { Moves } = await context.client.get<{ Moves: Move[] }>('/shoal/volume-moves');
  const nodeID = from && (await getNode(context, from)).ID;
  const found = Moves.filter(
    (move) =>
      move.Kind === kind &&
      !hasEnded(move) &&
      (move.ID === reference || move.Volumes?.includes(reference)) &&
      (!nodeID || move.FromNodeID === nodeID),
  );
  if (found.length === 0) throw new CliError(`no ${kind} of ${reference} is in progress`);
  if (found.length > 1) {
    const nodes = found.map(({ FromNode }) => FromNode).join(', ');
    throw new CliError(`${reference} has a ${kind} from several nodes (${nodes}): choose one with --from`);
  }
  const [move] = await cancelMoves(context, found, lines);
  if (move!.Phase === 'done') throw new CliError(`It was too late to cancel.\n${successText(move!)}`);
  lines.message(failureText(move!));
}
