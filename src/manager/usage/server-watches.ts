import { isAttachedToHost } from '../../model/service/service-networks.js';
import type { ServerWatch } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { containerOf } from './node-polls.js';

/** What to ask the nodes that run these services, or have run them, about the servers that they use. */
export function serverWatchesByNode(
  view: View,
  serviceIDs: readonly string[],
  failingIDs: readonly string[],
): Map<string, ServerWatch[]> {
  const byNode = new Map<string, ServerWatch[]>();
  for (const { ID, Spec, Endpoint } of serviceIDs.flatMap((id) => view.get('Service', id) ?? [])) {
    // Its sockets are those of the whole machine.
    if (isAttachedToHost(Spec)) continue;
    for (const [nodeID, tasks] of Map.groupBy(view.tasksOfService(ID), ({ NodeID }) => NodeID)) {
      const running = tasks.filter(({ Status }) => Status?.State === 'running');
      // The replicas of one release use the same servers.
      const read = [...new Map(running.map((task) => [task.SpecVersion, task])).values()];
      byNode.getOrInsert(nodeID, []).push({
        ServiceID: ID,
        Containers: read.map(containerOf),
        Subnets: read.flatMap((task) => task.NetworksAttachments.flatMap(({ Addresses }) => Addresses)),
        PublishedPorts: Endpoint?.Ports.map(({ PublishedPort }) => PublishedPort) ?? [],
        IsFailing: failingIDs.includes(ID),
      });
    }
  }
  return byNode;
}
