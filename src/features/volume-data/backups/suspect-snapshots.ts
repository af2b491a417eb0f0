// A snapshot is judged once, when it is saved, and its tags have the verdict: after a disaster only the repository is left. Lists have the oldest first.
import { maskOutput } from '../../../model/access/mask-output.js';
import type { BackupSnapshot } from '../../../model/types.js';
import { formatBytes } from '../../../model/units.js';
import { shortTime } from '../../../model/wording.js';

/** What a new snapshot is compared with. */
export interface Baseline {
  /** The good ones among its alternatives. */
  snapshots: readonly BackupSnapshot[];
  /** As in BackupOrder. */
  formerNode?: string;
  mayBeEmpty?: boolean;
  /** The `Suspicion` of the order. */
  known?: string;
}

type Subject = Pick<BackupSnapshot, 'Series' | 'Volumes' | 'IsDump' | 'Stack'>;

export const isGood = ({ Suspicion }: BackupSnapshot): boolean => Suspicion === '';

export const snapshotTitle = ({ ID = '', Time }: { ID?: string; Time?: string }): string =>
  `${ID.slice(0, 8)} (${shortTime(Time)})`;

/** Whether both have data of one replica in one cluster, also if it has gained or lost a volume in between. */
export function isAlternative(one: Subject, other: Subject): boolean {
  if (one.Stack !== other.Stack) return false;
  if (one.Series === other.Series) return true;
  const [owner, otherOwner] = [one, other].map(({ Series }) => Series.replace(/:.*@/, '@'));
  return (
    owner === otherOwner && one.IsDump === other.IsDump && one.Volumes.some((name) => other.Volumes.includes(name))
  );
}

/** A snapshot that names no history belongs to one that had begun by its time. */
function isInHistory({ Histories, Time }: BackupSnapshot, volume: string, history: string | undefined): boolean {
  if (history === undefined) return true;
  return Histories[volume] === undefined ? Date.parse(Time) >= Date.parse(history) : Histories[volume] === history;
}

/** Whether retention counts `earlier` together with `snapshot`. */
export const sharesHistory = (earlier: BackupSnapshot, snapshot: BackupSnapshot): boolean =>
  earlier.Series === snapshot.Series &&
  earlier.Stack === snapshot.Stack &&
  earlier.Volumes.every((name) => snapshot.Volumes.includes(name)) &&
  snapshot.Volumes.every((name) => isInHistory(earlier, name, snapshot.Histories[name]));

/** Why the snapshot looks wrong; '' if it does not. */
export function findSuspicion(
  snapshot: BackupSnapshot,
  { snapshots, formerNode, mayBeEmpty, known }: Baseline,
): string {
  if (known) return known;
  // A snapshot without histories may be from before a move, so only its size tells.
  const isUntagged = (one: BackupSnapshot) => one.Series === snapshot.Series && Object.keys(one.Histories).length === 0;
  const previous = snapshots.findLast((one) => sharesHistory(one, snapshot) || isUntagged(one));
  // Messages that were accepted come again with other times and counts. A stored message may be unmasked.
  const [errors, accepted] = [snapshot, previous].map((one) =>
    maskOutput(one?.DumpErrors ?? '', []).replace(/\d+/g, ''),
  );
  if (errors && errors !== accepted) return `the backup command had errors: ${snapshot.DumpErrors}`;
  if (snapshot.Size === 0 && previous?.Size !== 0 && !mayBeEmpty) return 'it is empty';
  if (formerNode && snapshots.length === 0)
    return `the repository directory on this node lacks the backups made on ${formerNode}; if it is a network share, mount it`;
  // Each new task empties the volumes without a history.
  const lasting = Object.keys(snapshot.Histories);
  for (const name of lasting.length > 0 ? lasting : snapshot.Volumes) {
    const earlier = snapshots.filter(({ Volumes }) => Volumes.includes(name));
    const last = earlier.findLast((one) => isInHistory(one, name, snapshot.Histories[name]));
    const withData = earlier.findLast(({ Histories, Sizes, Size }) => Histories[name] && (Sizes[name] ?? Size) > 0);
    if (withData && last === undefined)
      return `the volume ${name} was recreated, without the data of snapshot ${snapshotTitle(withData)}`;
    const shrinkage = describeShrinkage(name, last?.Sizes[name], snapshot.Sizes[name]);
    if (shrinkage) return shrinkage;
  }
  return Object.keys(previous?.Sizes ?? {}).length > 0 ? '' : describeShrinkage('it', previous?.Size, snapshot.Size);
}

function describeShrinkage(what: string, before_bytes = 0, bytes = before_bytes): string {
  return bytes < before_bytes / 2 ? `${what} shrank from ${formatBytes(before_bytes)} to ${formatBytes(bytes)}` : '';
}

/** Without the suspect snapshots that have a good alternative. */
export function preferredSnapshots(snapshots: readonly BackupSnapshot[]): BackupSnapshot[] {
  const good = snapshots.filter(isGood);
  return snapshots.filter((one) => isGood(one) || !good.some((other) => isAlternative(one, other)));
}

/** What the owner must know before `chosen` is restored. */
export function snapshotWarnings(snapshots: readonly BackupSnapshot[], chosen: BackupSnapshot): string[] {
  const alternatives = snapshots.filter((one) => isAlternative(one, chosen));
  const newest = alternatives.at(-1) ?? chosen;
  if (!isGood(chosen)) return [`snapshot ${snapshotTitle(chosen)} looks wrong: ${chosen.Suspicion}`];
  if (!isGood(newest))
    return [`skipped the newer snapshot ${snapshotTitle(newest)}, which looks wrong: ${newest.Suspicion}`];
  // Snapshots without histories were never judged.
  const unjudged = alternatives.filter(({ Histories }) => Object.keys(Histories).length === 0);
  const larger = unjudged.includes(chosen) && unjudged.findLast(({ Size }) => describeShrinkage('', Size, chosen.Size));
  return larger ? [`snapshot ${snapshotTitle(chosen)} has less than half the size of ${snapshotTitle(larger)}`] : [];
}
