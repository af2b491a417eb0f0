import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import type { ProgressLines } from '../../../cli/base/output/progress-lines.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { formatBytes } from '../../../cli/base/output/units.js';
import { joinedNames } from '../../../model/text.js';
import { shortTime } from '../../../model/wording.js';
import { formatSeconds, hasEnded } from '../move-words.js';
import { type Move, pathOfMove, patiently } from './move-client.js';

const poll_ms = 200;
const interruptedExitCode = 130;

export const volumesOfMove = ({ Volumes = [] }: Move) => joinedNames(Volumes, 'and');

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
    for (const move of moves) lines.show({ id: `${volumesOfMove(move)} to ${move.ToNode}`, text: progressText(move) });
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

export function failureText(move: Move): string {
  const { IsCancelled, Error: error = '', FromNode, ToNode, Services = [], Starting = [] } = move;
  const end = IsCancelled ? 'was cancelled' : `has failed: ${oneLine(error).replace(/\.$/, '')}`;
  const waiting = Starting.map(({ Name, Message = '' }) => `${Name} (${oneLine(Message)})`);
  const tasks =
    waiting.length > 0
      ? `, where ${joinedNames(waiting, 'and')} will start again`
      : Services.length > 0
        ? `, where the tasks of ${joinedNames(Services, 'and')} run as before`
        : '';
  const data = move.IsFromNodeRemoved
    ? 'The data is only on the node that was removed from the cluster'
    : `The data stays on ${FromNode}${tasks}`;
  return `The move of ${volumesOfMove(move)} to ${ToNode} ${end}.\n${data}.`;
}

export function successText(move: Move): string {
  const { FromNode, ToNode, Services = [], SentBytes = 0, PauseMilliseconds, OldCopyID, OldCopyExpiresAt } = move;
  const pause = PauseMilliseconds
    ? `; ${joinedNames(Services, 'and')} paused for ${formatSeconds(PauseMilliseconds)}`
    : '';
  const moved = `Moved ${volumesOfMove(move)} to ${ToNode}: ${formatBytes(SentBytes)} sent${pause}.`;
  if (!OldCopyID) return moved;
  const until = OldCopyExpiresAt ? ` until ${shortTime(OldCopyExpiresAt)}` : '';
  return `${moved}\nThe old copy stays on ${FromNode}${until}. To remove it now: shoal volume discard --node ${FromNode} ${move.Volumes?.[0]}`;
}

/** Of a dry run. */
export function planText(move: Move): string {
  const { FromNode, ToNode, Services = [], TotalBytes = -1 } = move;
  const size = TotalBytes < 0 ? 'size not known' : `${formatBytes(TotalBytes)} to copy`;
  const tasks = Services.length > 0 ? `, with the tasks of ${joinedNames(Services, 'and')}` : '';
  return `${volumesOfMove(move)} would move from ${FromNode} to ${ToNode}${tasks}: ${size}.`;
}
