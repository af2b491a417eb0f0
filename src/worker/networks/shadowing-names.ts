import { stackLabel } from '../../model/service/stack-label.js';
import type { Task } from '../../model/types.js';
import { aliasesOf } from '../../network/dns/service-names.js';
import type { NetworkTopology } from '../../network/routes/network-table.js';

/**
 * An engine itself answers the names of its containers, so another stack's container with the host name `db` would hide the `db` of a task's own stack.
 * Returns the names that it must leave to the node's DNS server on a network that the stack shares: the short names of the stack's services, and, since
 * these may be created after the task, those that other containers of the node have there.
 */
export function shadowingNames(task: Task, networkID: string, { networks, services }: NetworkTopology): string[] {
  const stack = task.Spec?.ContainerSpec?.Labels[stackLabel];
  if (stack === undefined || networks.get(networkID)?.Spec?.Labels[stackLabel] === stack) return [];
  const names = [...services.values()].flatMap((service) => {
    if (service.Stack === stack) return [...aliasesOf(service)];
    if (service.NetworkID !== networkID) return [];
    const local = service.Endpoints.filter(({ NodeID }) => NodeID === task.NodeID);
    const isTask = service.ServiceName !== '';
    return local.flatMap(({ Hostname, Name, Aliases }) => (isTask ? [Hostname] : [Hostname, Name, ...Aliases]));
  });
  return [...new Set(names)].filter((name) => /^[\w.-]+$/.test(name)).sort();
}
