import { withHostPaths } from '../../manager/volumes/shown-text.js';
import { isUnconfirmed, powerOffCommand } from '../../manager/volumes/sole-writer.js';
import { copiesToContinueFrom, isPromotable } from '../../manager/volumes/standby.js';
import { ShoalError } from '../../model/errors.js';
import { abbreviatedList, nodeDisplayName, nodeNameByID } from '../../model/node/node-names.js';
import type { Node, OperationInit, VolumeCopy } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import { shortTime } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { hasLostSource } from './volume-copies.js';

// What users should know of copies when they drain or remove a node, or give data up.

/** For each group of volumes on the node, or for those with one of the names: the newest standby. */
function newestStandbys(view: View, nodeID: string, names?: readonly string[]): VolumeCopy[] {
  const copied = [...view.list('VolumeCopy')].filter(({ SourceNodeID }) => SourceNodeID === nodeID);
  const newest = (names ?? copied.flatMap(volumeNamesOf)).map((name) => copiesToContinueFrom(view, nodeID, name)[0]);
  return [...new Set(newest)].filter((copy) => copy !== undefined);
}

/** `isRemoved`: its source node, by the request that gets this response. */
function offerOf(view: View, copy: VolumeCopy, isRemoved = false): string {
  const names = volumeNamesOf(copy).map((name) => withHostPaths(view, name));
  const source = view.get('Node', copy.SourceNodeID);
  const first =
    !isRemoved && isUnconfirmed(view, source)
      ? ` once you have powered off ${nodeDisplayName(source)}: ${powerOffCommand(view, source)} &&`
      : ':';
  return `${nodeNameByID(view, copy.NodeID)} has a standby copy of ${abbreviatedList(names)} from ${shortTime(copy.StateAt)}. To continue from it${first} shoal volume promote --copy ${copy.ID} ${names[0]}`;
}

/** Throws `failed-precondition` if tasks would start with empty volumes while a copy of their data is at hand. */
export function requireNoStandbyToPromote(view: View, node: Node): void {
  const offers = newestStandbys(view, node.ID).map((copy) => `\n  ${offerOf(view, copy)}`);
  if (offers.length === 0) return;
  throw new ShoalError(
    'failed-precondition',
    `tasks that wait for data on ${nodeDisplayName(node)} would start with empty volumes. Promote their copies first, or add --force:${offers.join('')}`,
  );
}

const namesIn = (view: View, copies: readonly VolumeCopy[]) =>
  withHostPaths(view, abbreviatedList([...new Set(copies.flatMap(volumeNamesOf))].sort()));

/** `fed`: standbys of volumes that are at hand, so that another can be made. `single`: all others that have data. */
function copiesOn(view: View, { ID }: Node): { fed: VolumeCopy[]; single: VolumeCopy[] } {
  const copies = [...view.list('VolumeCopy')].filter(({ NodeID, IsDiscarded }) => NodeID === ID && !IsDiscarded);
  const fed = copies.filter((copy) => copy.Purpose === 'standby' && !hasLostSource(view, copy));
  return { fed, single: copies.filter((copy) => !fed.includes(copy) && (isPromotable(copy) || copy.IsInPlace)) };
}

export function copyWarningsOfRemoval(view: View, node: Node): string[] {
  const [name, { fed, single }] = [nodeDisplayName(node), copiesOn(view, node)];
  return [
    ...newestStandbys(view, node.ID).map((copy) => offerOf(view, copy, true)),
    fed.length > 0 &&
      `${name} had standby copies of ${namesIn(view, fed)}: new copies are created if another node can take them`,
    single.length > 0 &&
      `the copies of ${namesIn(view, single)} on ${name} are no longer tracked, and cannot be promoted; their data stays on its disk`,
  ].filter((text) => text !== false);
}

export function copyWarningsOfDrain(view: View, node: Node): string[] {
  const [name, { fed, single }] = [nodeDisplayName(node), copiesOn(view, node)];
  return [
    fed.length > 0 && `${name} keeps its standby copies of ${namesIn(view, fed)} until another node has complete ones`,
    single.length > 0 &&
      `the old copies of ${namesIn(view, single)} stay on ${name}, and are not recreated elsewhere: see shoal volume ls --filter node=${name}`,
  ].filter((text) => text !== false);
}

/** `operations`: those that give volumes up. `view`: as the caller sees it. */
export function copyWarningsOfGivingUp(view: View, operations: readonly OperationInit[]): string[] {
  const volumes = operations.flatMap(({ ID, Volume }) => view.get('Volume', Volume?.ID ?? ID ?? '') ?? []);
  const standbys = volumes.flatMap((volume) => newestStandbys(view, volume.NodeID, [nameOfVolume(volume)]));
  return [...new Set(standbys)].map((copy) => `tasks start with empty volumes, although ${offerOf(view, copy)}`);
}
