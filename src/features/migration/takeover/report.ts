import { alignTable, oneLine } from '../../../cli/base/output/table.js';
import { mountsIn } from '../../../model/volume/spec-mounts.js';
import { attachmentsOf } from '../import/plan.js';
import {
  type Clusters,
  hasBegun,
  hasMoved,
  type MoveGroup,
  type MoveMethod,
  namesDataBySlot,
  type ServicePair,
} from './groups.js';
import { isDockerSocket, type TakeoverOptions } from './plan.js';

const methodTexts: Readonly<Record<MoveMethod, string>> = {
  overlap: 'start first',
  ports: 'node by node (ports)',
  data: 'node by node (data)',
  'stop-first': 'stop first',
  job: 'not run again',
  cronjob: 'between two runs',
};

/** A line for each service, in the order in which the groups move. */
export function formatGroups(clusters: Clusters, groups: readonly MoveGroup[], options: TakeoverOptions): string {
  const rows = groups.flatMap((group, at) =>
    group.map((pair) => [
      String(at + 1),
      oneLine(pair.name),
      hasMoved(pair) ? 'Shoal' : hasBegun(pair) ? 'both' : 'Docker',
      methodTexts[pair.method],
      hasMoved(pair) ? '' : oneLine(remarksOn(clusters, pair, options).join('; ')),
    ]),
  );
  return alignTable([['GROUP', 'SERVICE', 'CLUSTER', 'METHOD', 'REMARKS'], ...rows]);
}

function remarksOn(clusters: Clusters, { method, docker }: ServicePair, { socketMount }: TakeoverOptions): string[] {
  const remarks: string[] = [];
  const layout = docker.record?.layout ?? docker.runningHosts();
  const hosts = new Set(layout).size;
  const isNodeByNode = method === 'ports' || method === 'data';
  if (method === 'stop-first' || (isNodeByNode && hosts === 1)) remarks.push('unavailable while it restarts');
  if (method === 'data' && hosts > 1) remarks.push('if its replicas must reach each other, use --stop-first');
  if (namesDataBySlot(docker.spec) && hosts > 1 && layout.length > hosts)
    remarks.push('after a rollback, Docker may start its replicas on nodes that do not have their data');
  if (docker.unfinishedUpdate === 'running')
    remarks.push(isNodeByNode ? 'its update must finish first' : 'being updated: starts with its latest specification');
  if (mountsIn(docker.spec).some(isDockerSocket))
    remarks.push(socketMount === '' ? "reaches Shoal at Docker's socket" : `mounts ${socketMount} as Docker's socket`);
  for (const { Id, Name, Attachable } of clusters.docker.networks) {
    if (Attachable && attachmentsOf(docker.spec).some(({ Target }) => Target === Id))
      remarks.push(`standalone containers on ${Name} are not migrated`);
  }
  return remarks;
}
