import type { Service, Task } from '../../../model/api-types.js';
import type { ImportedReplica } from '../../../model/types.js';

interface NodeNames {
  node(id: string): string | undefined;
  isAmbiguous(hostname: string): boolean;
}

/** Where the service's replicas have the data of these mount sources: on the node of the latest task that ran. */
export function locateReplicas(
  { ID, Spec }: Service,
  sources: readonly string[],
  tasks: readonly Task[],
  names: NodeNames,
): ImportedReplica[] {
  if (sources.length === 0 || !Spec?.Mode?.Replicated) return []; // a global service has data on each node
  const latest = new Map<number, Task>();
  for (const task of tasks) {
    if (task.ServiceID !== ID || !task.NodeID || !task.Status?.ContainerStatus?.ContainerID) continue;
    const before = latest.get(task.Slot ?? 0);
    if (before === undefined || (before.CreatedAt ?? '') < (task.CreatedAt ?? '')) latest.set(task.Slot ?? 0, task);
  }
  // Scaling down leaves gaps among Docker's slots. Here they count from 1, unless volumes are named by them.
  const keepsSlots = sources.some((name) => name.includes('.Task.Slot'));
  const isWanted = (task: Task) => Number(task.DesiredState === 'running');
  const ordered = [...latest].sort(([a, one], [b, other]) => isWanted(other) - isWanted(one) || a - b);
  return ordered.flatMap(([slot, { NodeID = '' }], at) => {
    const Slot = keepsSlots ? slot : at + 1;
    const Hostname = names.node(NodeID);
    if (Hostname === undefined || names.isAmbiguous(Hostname)) return [];
    return { ServiceName: Spec.Name ?? '', Slot, Hostname };
  });
}

export function locateBindMounts(service: Service, tasks: readonly Task[], names: NodeNames): ImportedReplica[] {
  const mounts = service.Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [];
  const hasHostPath = mounts.some(
    ({ Type, VolumeOptions }) => Type === 'bind' || VolumeOptions?.DriverConfig?.Options?.device,
  );
  const sources = mounts.map(({ Source = '' }) => Source);
  return hasHostPath ? locateReplicas(service, sources, tasks, names) : [];
}
