import { abbreviatedNodeList } from '../../model/node/node-names.js';
import { explained, reason } from '../../model/reasons/reasons.js';
import type { Node, ServiceSpec } from '../../model/types.js';
import { directoryVolumeName } from '../../model/volume/aliases.js';
import { isPathWithin } from '../../model/volume/directories.js';
import { type HostMount, projectDirectoryOf } from '../../model/volume/host-mounts.js';
import { stacksDirectory } from '../../model/volume/project-mounts.js';
import type { NodeExclusion } from '../../scheduler/placement.js';
import type { View } from '../../store/view.js';
import { mustHaveData } from './emptied-volumes.js';
import { hostPathOn } from './host-directories.js';

// Whether a task may go to a node that lacks the source of its bind mount.

/** For data that no task has used: excludes all `nodes` while none has the path, and one that may have it is down. */
export function unsearchedExclusion(
  view: View,
  spec: ServiceSpec,
  mount: HostMount,
  nodes: ReadonlyMap<string, Node>,
): NodeExclusion | undefined {
  const [{ path }, all] = [mount, [...nodes.values()]];
  if (isPathWithin(path, stacksDirectory)) return undefined; // only tasks put data there
  const kindsAt = (one: string) =>
    all.flatMap(({ ID }) => hostPathOn(view, ID, one)?.Kind ?? []).filter((kind) => kind !== 'unknown');
  const kinds = [path, projectDirectoryOf(spec, mount) ?? path].flatMap(kindsAt);
  if (kinds.length === 0 || kinds.some((kind) => kind !== 'missing')) return undefined;
  const down = all.filter(({ ID, Status }) => Status?.State !== 'ready' && !hostPathOn(view, ID, path));
  if (down.length === 0) return undefined;
  const text = `${path} was not found, but may have data on ${abbreviatedNodeList(down)} (down); to start empty, create it on another node`;
  return { nodeIDs: new Set(nodes.keys()), why: explained(text, reason('host-path-missing', { path }, down)) };
}

/**
 * Whether the node need not have reported a project's data file, whose record keeps tasks on `homes`. A move or restore brings it to other nodes.
 * With a backup or copy, the task waits on its node, and status offers those.
 */
export function mayLackFile(view: View, nodeID: string, path: string, homes: readonly string[]): boolean {
  if (homes.length === 0) return false;
  if (!homes.includes(nodeID) || hostPathOn(view, nodeID, path)?.Kind !== 'data-file') return true;
  return mustHaveData(view, view.volumeOn(nodeID, directoryVolumeName(path)));
}
