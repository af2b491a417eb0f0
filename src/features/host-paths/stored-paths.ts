import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { hostPathOn } from '../../manager/volumes/host-directories.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { HostPath, OperationInit } from '../../model/types.js';
import { inspectedPathsOf } from '../../model/volume/host-mounts.js';
import type { View } from '../../store/view.js';

/** All nodes inspect all paths: a file counts even on a node that a service's constraints exclude. */
export const mountedPaths = (view: View): Set<string> =>
  new Set([...view.list('Service')].flatMap(({ Spec }) => (Spec ? inspectedPathsOf(Spec) : [])));

/** The operations that store a node's report; none if it has no news. `mounted`: the result of `mountedPaths`. */
export function storeReport(
  view: View,
  ID: string,
  report: readonly Pick<HostPath, 'Path' | 'Kind' | 'IsLinked'>[],
  mounted: Iterable<string>,
): OperationInit[] {
  const [node, stored] = [view.get('Node', ID), view.get('NodePaths', ID)];
  const found = new Map(report.map((one) => [one.Path, one]));
  const Paths = [...mounted].flatMap((path) => merged(path, hostPathOn(view, ID, path), found.get(path)) ?? []);
  if (node === undefined || isDeepStrictEqual(Paths, stored?.Paths ?? [])) return [];
  const NodePaths = { ...stored, ID, NodeName: nodeDisplayName(node), Paths };
  return [stored ? updateIfUnchanged('NodePaths', NodePaths) : { Action: 'create', NodePaths }];
}

function merged(
  Path: string,
  before: HostPath | undefined,
  { Kind, IsLinked }: Partial<HostPath> = {},
): HostPath | undefined {
  if (Kind === undefined || (Kind === 'unknown' && before)) return before;
  const was = before?.Kind ?? 'unknown';
  const hadContent = !['unknown', 'missing', 'empty'].includes(was);
  if (hadContent && (Kind === 'missing' || (Kind === 'empty' && was === 'shared')))
    return { ...before, Path, Kind: was, IsLost: true };
  return {
    Path,
    Kind: was === 'data-file' && Kind === 'file' ? was : Kind,
    IsLost: false,
    ...(IsLinked && { IsLinked }),
  }; // an application has filled it
}
