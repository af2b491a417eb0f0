import { hasReason } from '../../model/reasons/reasons.js';
import type { OperationInit, Task } from '../../model/types.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import type { View } from '../../store/view.js';
import { kindsOf } from '../volumes/host-directories.js';
import { storePaths } from '../volumes/path-reports.js';

/**
 * The reports of new host paths that the tasks wait for. A dry run asks no node, so each says that the content is unknown. A path that some node has
 * reported is left out: a file there would count as present on the others.
 */
export function unknownPathReports(view: View, tasks: readonly Task[]): OperationInit[] {
  const waiting = tasks.filter(({ Status }) => hasReason(Status, 'host-paths-awaited'));
  const mounted = new Set(waiting.flatMap(({ Spec }) => hostMountsOf(Spec).map(({ path }) => path)));
  const paths = [...mounted].filter((path) => [...kindsOf(view, path)].every((kind) => kind === undefined));
  if (paths.length === 0) return [];
  const unknown = paths.map((Path) => ({ Path, Kind: 'unknown' as const }));
  return [...view.list('Node')]
    .filter((node) => node.Status?.State === 'ready')
    .map((node) => storePaths(view, node, [...(view.get('NodePaths', node.ID)?.Paths ?? []), ...unknown]));
}
