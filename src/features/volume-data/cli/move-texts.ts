import { oneLine } from '../../../cli/base/output/table.js';
import { formatBytes } from '../../../cli/base/output/units.js';
import { joinedNames } from '../../../model/text.js';
import { formatSpan } from '../../../model/units.js';
import { shortTime } from '../../../model/wording.js';
import { shortSnapshotID } from '../backups/labels.js';
import { formatSeconds, lossText, shownVolumes, wordsOf } from '../move-words.js';
import type { Move } from './move-client.js';

// What commands say of a move, a promotion or a restore before and after it.

export function volumesOfMove(move: Move): string {
  const { Path = '/' } = move.InPlace ?? {};
  return (Path === '/' ? '' : `${Path} in `) + joinedNames(shownVolumes(move), 'and');
}

/** `db-data to node3` */
export const titleOfMove = (move: Move) =>
  `${volumesOfMove(move)} ${move.Kind === 'move' ? 'to' : 'on'} ${move.ToNode}`;

export function failureText(move: Move): string {
  const { IsCancelled, Error: error = '' } = move;
  const end = IsCancelled ? 'was cancelled' : `has failed: ${oneLine(error).replace(/\.$/, '')}`;
  const state = move.InPlace?.IsHalfDone
    ? 'The files are only partly restored: repeat the restore'
    : whereDataStays(move);
  return `The ${wordsOf(move).noun} of ${titleOfMove(move)} ${end}.\n${state}.${undoText(move)}`;
}

function whereDataStays({ Kind, FromNode, IsFromNodeRemoved, Services = [], Starting = [] }: Move): string {
  const waiting = Starting.map(({ Name, Message = '' }) => `${Name} (${oneLine(Message)})`);
  if (Kind !== 'move') {
    const tasks = waiting.length > 0 ? `; not running: ${joinedNames(waiting, 'and')}` : '';
    return `${FromNode && !IsFromNodeRemoved ? `The current data is still on ${FromNode}` : 'No node has current data'}${tasks}`;
  }
  if (IsFromNodeRemoved) return 'The data is only on the node that was removed from the cluster';
  if (waiting.length > 0) return `The data stays on ${FromNode}, where ${joinedNames(waiting, 'and')} will start again`;
  const tasks = Services.length > 0 ? `, where the tasks of ${joinedNames(Services, 'and')} run as before` : '';
  return `The data stays on ${FromNode}${tasks}`;
}

export function successText(move: Move): string {
  const { Kind, OldCopyID, OldCopyNode, OldCopyExpiresAt } = move;
  const done = Kind === 'move' ? movedText(move) : replacedText(move);
  if (!OldCopyID) return done + undoText(move);
  const until = OldCopyExpiresAt ? ` until ${shortTime(OldCopyExpiresAt)}` : '';
  const [place, purge] = [`in the trash on ${OldCopyNode}${until}`, `To delete it now: shoal trash empty ${OldCopyID}`];
  if (Kind === 'move') return `${done}\nThe old copy is ${place}. ${purge}`;
  return `${done}\nThe previous data is ${place}.\n  To roll back: shoal trash restore ${OldCopyID}\n  ${purge}`;
}

function undoText({ InPlace }: Move): string {
  const id = shortSnapshotID(InPlace?.FormerSnapshotID ?? '');
  return (
    id &&
    `\nThe previous data is kept in the repository, as snapshot ${id}.\n  To roll back: ${InPlace?.Command} --snapshot ${id}`
  );
}

function movedText(move: Move): string {
  const { Services = [], SentBytes = 0, PauseMilliseconds } = move;
  const pause = PauseMilliseconds
    ? `; ${joinedNames(Services, 'and')} paused for ${formatSeconds(PauseMilliseconds)}`
    : '';
  return `Moved ${titleOfMove(move)}: ${formatBytes(SentBytes)} sent${pause}.`;
}

function replacedText(move: Move): string {
  const { Kind, StateAt, LossMilliseconds } = move;
  const state = StateAt ? ` as of ${shortTime(StateAt)}` : '';
  const loss = LossMilliseconds ? `: ${lossText(move)}` : '';
  return `${Kind === 'restore' ? 'Restored' : 'Promoted the copy of'} ${titleOfMove(move)}${state}${loss}.`;
}

/** Of a dry run. */
export function planText(move: Move, now_ms: number): string {
  if (move.Kind !== 'move') return replacementText(move, now_ms, true);
  const { FromNode, ToNode, Services = [], TotalBytes = -1 } = move;
  const size = TotalBytes < 0 ? 'size not known' : `${formatBytes(TotalBytes)} to copy`;
  const tasks = Services.length > 0 ? `, with the tasks of ${joinedNames(Services, 'and')}` : '';
  return `${volumesOfMove(move)} would move from ${FromNode} to ${ToNode}${tasks}: ${size}.`;
}

/** What a promotion or a restore costs. */
export function replacementText(move: Move, now_ms: number, isDryRun: boolean): string {
  const { Kind, FromNode, IsFromNodeRemoved, ToNode, Services = [], StateAt } = move;
  const will = isDryRun ? 'would' : 'will';
  const age = StateAt
    ? ` of ${shortTime(StateAt)}, ${formatSpan(now_ms - Date.parse(StateAt))} old`
    : ', whose age is not known';
  const tasks = Services.length > 0 ? `, with the tasks of ${joinedNames(Services, 'and')}` : '';
  const source = Kind === 'restore' ? 'backup' : 'copy';
  if (!FromNode && Services.length === 0)
    return `${volumesOfMove(move)} ${will} be created on ${ToNode}, from the ${source}${age}.`;
  if (move.InPlace) {
    const stop = Services.length > 0 ? ` The tasks of ${joinedNames(Services, 'and')} ${will} stop meanwhile.` : '';
    return `${titleOfMove(move)} ${will} be overwritten from the backup${age}.${stop}\nLater writes and newer files there ${will} be missing. The previous data ${will} be saved in the repository first.`;
  }
  const kept = FromNode && !IsFromNodeRemoved ? ` The previous data ${will} go to the trash on ${FromNode}.` : '';
  return `${volumesOfMove(move)} ${will} continue on ${ToNode}${tasks}, from the ${source}${age}.\nLater writes ${will} be missing.${kept}`;
}
