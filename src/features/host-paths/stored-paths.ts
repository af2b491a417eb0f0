import { isDeepStrictEqual } from 'node:util';
import { hostPathOn } from '../../manager/volumes/host-directories.js';
import { storePaths } from '../../manager/volumes/path-reports.js';
import type { HostPath, OperationInit } from '../../model/types.js';
import { directoryVolumeName } from '../../model/volume/aliases.js';
import { inspectedPathsOf } from '../../model/volume/host-mounts.js';
import type { View } from '../../store/view.js';
import { type InspectedPath, isPathLost } from './lost-paths.js';

/** All nodes inspect all paths: a file counts even on a node that a service's constraints exclude. */
export const mountedPaths = (view: View): Set<string> =>
  new Set([...view.list('Service')].flatMap(({ Spec }) => (Spec ? inspectedPathsOf(Spec) : [])));

/** The operations that store a node's report; none if it has no news. `mounted`: the result of `mountedPaths`. */
export function storeReport(
  view: View,
  ID: string,
  report: readonly Omit<HostPath, 'IsLost'>[],
  mounted: Iterable<string>,
): OperationInit[] {
  const [node, stored] = [view.get('Node', ID), view.get('NodePaths', ID)];
  // A project's data file that was moved or restored to this node does not look like data.
  const hasArrived = ({ Path, Kind }: (typeof report)[number]) => {
    const alias = view.volumeOn(ID, directoryVolumeName(Path))?.Description?.Alias;
    return Kind === 'file' && alias?.IsFile && alias.ProjectPath;
  };
  const found = new Map(
    report.map((one) => [one.Path, hasArrived(one) ? { ...one, Kind: 'data-file' as const } : one]),
  );
  const Paths = [...mounted].flatMap((path) => merged(path, hostPathOn(view, ID, path), found.get(path)) ?? []);
  if (node === undefined || isDeepStrictEqual(Paths, stored?.Paths ?? [])) return [];
  return [storePaths(view, node, Paths)];
}

function merged(Path: string, before: HostPath | undefined, now: InspectedPath | undefined): HostPath | undefined {
  if (now === undefined || (now.Kind === 'unknown' && before)) return before;
  if (before && isPathLost(before, now)) return { ...before, IsLost: true };
  const { IsLinked, IsMountPoint, IsSQLite, Fingerprint } = now;
  const Kind = before?.Kind === 'data-file' && now.Kind === 'file' ? before.Kind : now.Kind; // an application has filled it
  return {
    Path,
    Kind,
    IsLost: false,
    ...(IsLinked && { IsLinked }),
    ...(IsMountPoint && { IsMountPoint }),
    ...(IsSQLite && { IsSQLite }),
    ...(Fingerprint && { Fingerprint }),
  };
}
