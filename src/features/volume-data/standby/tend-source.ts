import { holdsTasks } from '../../../manager/volumes/changes.js';
import { isEmptied } from '../../../manager/volumes/emptied-volumes.js';
import { unconfirmedExclusion } from '../../../manager/volumes/volume-checks.js';
import type { OperationInit, VolumeWork } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { MovingGroup } from '../changes/group.js';
import { removeWork } from '../changes/progress.js';
import { followOrigin, followOwnVolumes } from './origins.js';
import type { Planning } from './planning.js';
import { recordRound } from './rounds.js';
import { standbySettings } from './settings.js';
import { hasFailed, hasOneOf } from './standby-objects.js';
import { tendGroup } from './tend-group.js';

/** What belongs to the volumes on one node, which may be down or removed. A standby that is being promoted is left alone. */
function partOf({ changes, standbys, keeps }: Planning, nodeID: string) {
  const holding = changes.filter((one) => holdsTasks(one) && [one.FromNodeID, one.ToNodeID].includes(nodeID));
  return {
    isHeld: (names: readonly string[]) => holding.some((change) => hasOneOf(names, change)),
    standbys: standbys.filter(
      (copy) => copy.SourceNodeID === nodeID && !changes.some(({ CopyID }) => CopyID === copy.ID),
    ),
    keeps: keeps.filter(({ NodeID }) => NodeID === nodeID),
  };
}

/** Writes into the standbys of a node's volumes what has happened to them. Nothing is decided before that is done. */
export function noteOnStandbys(planning: Planning, nodeID: string, groups: readonly MovingGroup[]): OperationInit[] {
  const { view, now } = planning;
  const { isHeld, standbys, keeps } = partOf(planning, nodeID);
  return standbys.flatMap((copy) => {
    const work = keeps.find(({ CopyID }) => CopyID === copy.ID);
    const recorded = work ? recordRound(now, work, copy) : [];
    if (recorded.length > 0) return recorded;
    const isFed = work !== undefined && !hasFailed(work);
    const followed = isHeld(volumeNamesOf(copy)) ? undefined : followOrigin(view, copy, groups);
    return followed ?? (isFed ? undefined : followOwnVolumes(view, copy)) ?? [];
  });
}

/** The next step for the standbys of a node's volumes. */
export function tendSource(planning: Planning, nodeID: string, groups: readonly MovingGroup[]): OperationInit[] {
  const { view } = planning;
  const { isHeld, standbys, keeps } = partOf(planning, nodeID);
  const source = view.get('Node', nodeID);
  if (source === undefined || source.Status?.State === 'down') return keeps.map(removeWork);
  const isAtHand = (name: string) => {
    const volume = view.volumeOn(nodeID, name);
    return (
      volume !== undefined &&
      !volume.IsMissing &&
      !volume.IsGivenUp &&
      !isEmptied(view, volume) &&
      !unconfirmedExclusion(view, volume)
    );
  };
  const kept = groups.filter(({ names }) => !isHeld(names) && names.every(isAtHand));
  const groupOf = (work: VolumeWork) => kept.find(({ names }) => hasOneOf(names, work));
  const needless = keeps.filter((work) => groupOf(work) === undefined);
  // Of a node that has not found the new leader yet, nothing is known.
  if (needless.length > 0 || source.Status?.State !== 'ready') return needless.map(removeWork);
  return kept.flatMap((group) =>
    tendGroup(planning, {
      ...group,
      ...standbySettings(view, group.uses),
      source,
      standbys: standbys.filter((copy) => hasOneOf(group.names, copy)),
      keeps: keeps.filter((work) => groupOf(work) === group),
    }),
  );
}
