import { portsNetwork } from '../../model/network/per-node-networks.js';
import { httpTargetsOf } from '../../model/service/http-backends.js';
import type { Task } from '../../model/types.js';
import type { Container } from '../engine/container.js';
import { httpPortsLabel } from './labels.js';
import { isForwardable, isOnPerNodeNetwork, type NodeReachability, takesHttpPorts, usesHostNetwork } from './ports.js';

/**
 * The task's HTTP ports that its container was not created with, and that the kernel cannot forward to it either. `filtersByNftables`: see
 * `admitsBoundOnly`. A new container lacks none, so that it is not replaced again and again where nothing helps.
 */
export function lackingHttpPorts(
  task: Task,
  container: Container,
  node: NodeReachability,
  filtersByNftables: boolean,
): number[] {
  if (!task.Http || usesHostNetwork(task) || !takesHttpPorts(task)) return [];
  const isCutOff = isOnPerNodeNetwork(task)
    ? !container.networks.some(({ name }) => name === portsNetwork.name)
    : task.NetworksAttachments.length === 0 && filtersByNftables;
  if (!isCutOff && isForwardable(task, container, node)) return [];
  const created = container.labels[httpPortsLabel]?.split(',').map(Number) ?? [];
  return httpTargetsOf(task).filter((port) => !created.includes(port));
}

/** The task without those of its HTTP ports. */
export function withoutHttpPorts(task: Task, lacking: readonly number[]): Task {
  if (lacking.length === 0) return task;
  const kept = httpTargetsOf(task).filter((port) => !lacking.includes(port));
  return { ...task, Http: { Ports: kept.map((Port) => ({ Label: '', Port, FormerPort: 0 })) } };
}
