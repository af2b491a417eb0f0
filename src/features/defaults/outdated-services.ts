import { unacceptedLimitations } from '../../manager/status/limited-nodes.js';
import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { taskPortsLabel } from '../../model/network/task-ports-label.js';
import type { Cluster } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** The IDs of the services with tasks that only a new container brings in line with the cluster's settings. */
export function outdatedServices(view: View, cluster: Cluster): Set<string> {
  if (clusterSetting(taskPortsLabel, cluster) === 'open') return new Set();
  const limitations = [...view.list('Node')].flatMap(unacceptedLimitations);
  return new Set(limitations.flatMap(({ Code, Subjects }) => (Code === 'task-ports-exposed' ? Subjects : [])));
}
