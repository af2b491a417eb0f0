import { isBeingMoved } from '../../manager/reconcile/placement/rebalancing.js';
import { stateTimeOf } from '../../manager/status/service-slots.js';
import { levelLabel, shoalVersionOf, versionLabel } from '../../model/feature-level.js';
import { isEncrypted } from '../../model/network/encrypted-networks.js';
import { diskTroubleOf } from '../../model/node/disks.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { openCanariesOf } from '../../model/service/canary-status.js';
import { releaseDefaultsOf } from '../../model/service/release.js';
import { serviceMode } from '../../model/service/service-mode.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { ServiceHealth } from '../../model/status/report.js';
import { explainNotListening } from '../../model/task/readiness.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Config, Network, Node, Secret, Service, Task } from '../../model/types.js';
import { shortImage } from '../../model/wording.js';
import type { ObjectKind, ObjectTypes } from '../../store/kinds.js';
import type { LiveRows, LiveTable, NetworkRow, NodeRow, ServiceRow, StoredFileRow, TaskRow } from './live-data.js';

const nano = 1e9;

/** Which table of the page shows which objects, and how. */
export const liveTables: { readonly [K in ObjectKind]?: LiveTable } = {
  Node: 'nodes',
  Service: 'services',
  Task: 'tasks',
  Network: 'networks',
  Secret: 'secrets',
  Config: 'configs',
};

export function liveRow<K extends ObjectKind>(
  kind: K,
  object: ObjectTypes[K],
  healthOf: (service: Service) => ServiceHealth,
): LiveRows[LiveTable] {
  switch (kind) {
    case 'Node':
      return nodeRow(object as Node);
    case 'Service':
      return serviceRow(object as Service, healthOf(object as Service));
    case 'Task':
      return taskRow(object as Task);
    case 'Network':
      return networkRow(object as Network);
    default:
      return storedFileRow(object as Secret | Config);
  }
}

function nodeRow(node: Node): NodeRow {
  const { Spec, Status, Description } = node;
  const { Architecture = '', OS = '' } = Description?.Platform ?? {};
  const diskTrouble = diskTroubleOf(node);
  return {
    id: node.ID,
    name: Spec?.Name || nodeDisplayName(node),
    role: Spec?.Role === 'manager' ? 'manager' : 'worker',
    availability: Spec?.Availability || 'active',
    state: Status?.State || 'unknown',
    ...(diskTrouble && { diskTrouble }),
    message: optional(Status?.Message),
    address: optional(Status?.Addr),
    cpus: (Description?.Resources?.NanoCPUs ?? 0) / nano,
    memory_bytes: Description?.Resources?.MemoryBytes ?? 0,
    engine: optional(Description?.Engine?.EngineVersion),
    version: optional(shoalVersionOf(node)),
    platform: optional([OS, Architecture].filter(Boolean).join('/')),
    labels: optionalLabels(Spec?.Labels),
    engineLabels: optionalLabels(Description?.Engine?.Labels),
  };
}

function serviceRow(service: Service, health: ServiceHealth): ServiceRow {
  const { Spec } = service;
  const template = Spec?.TaskTemplate;
  const container = template?.ContainerSpec;
  const { Replicated, ReplicatedJob } = Spec?.Mode ?? {};
  const networks = [...(template?.Networks ?? []), ...(Spec?.Networks ?? [])].map(({ Target }) => Target);
  const mode = serviceMode(Spec?.Mode);
  const canaries = openCanariesOf(service);
  return {
    id: service.ID,
    version: service.Version?.Index ?? 0,
    name: Spec?.Name ?? '',
    stack: optional(Spec?.Labels[stackLabel]),
    image: shortImage(container?.Image ?? ''),
    mode,
    replicas:
      mode === 'replicated'
        ? (Replicated?.Replicas ?? 1)
        : (ReplicatedJob?.TotalCompletions ?? ReplicatedJob?.MaxConcurrent ?? undefined),
    health,
    ports: optionalList(
      (service.Endpoint?.Ports ?? []).map((port) => ({
        protocol: port.Protocol || 'tcp',
        target: port.TargetPort,
        published: port.PublishedPort,
        isHostMode: port.PublishMode === 'host',
        addresses: optionalList(port.HostIPs),
      })),
    ),
    startsFirst: releaseDefaultsOf(service)?.Order === 'start-first' || undefined,
    rollsBack: releaseDefaultsOf(service)?.FailureAction === 'rollback' || undefined,
    networks: optionalList([...new Set(networks)]),
    secrets: optionalList((container?.Secrets ?? []).map(({ SecretID }) => SecretID)),
    configs: optionalList((container?.Configs ?? []).map(({ ConfigID }) => ConfigID)),
    canaries: canaries && { state: canaries.State, tasks: canaries.TaskIDs },
    updatedAt: service.UpdatedAt,
    lastChange: service.LastChange ?? undefined,
  };
}

function taskRow(task: Task): TaskRow {
  const { Status } = task;
  const state = Status?.State || 'new';
  return {
    id: task.ID,
    service: task.OneOff ? '' : task.ServiceID,
    oneOffOf: task.OneOff ? task.ServiceName : undefined,
    slot: task.Slot || undefined,
    node: optional(task.NodeID),
    state,
    desired: task.DesiredState,
    since: stateTimeOf(task),
    image: optional(shortImage(task.Spec?.ContainerSpec?.Image ?? '')),
    error: optional(Status?.Err || explainNotListening(task)?.text || Status?.Warning),
    isMoved: isBeingMoved(task) || undefined,
    preemptedBy: optional(task.PreemptedBy),
    exitCode: isFinal(state) ? Status?.ContainerStatus?.ExitCode || undefined : undefined,
  };
}

function networkRow(network: Network): NetworkRow {
  const { Spec } = network;
  return {
    id: network.ID,
    name: Spec?.Name ?? '',
    stack: optional(Spec?.Labels[stackLabel]),
    subnets: (network.IPAMOptions?.Configs ?? []).map(({ Subnet }) => Subnet),
    isEncrypted: isEncrypted(network) || undefined,
    isAttachable: Spec?.Attachable || undefined,
    isInternal: Spec?.Internal || undefined,
  };
}

function storedFileRow({ ID, CreatedAt, Spec }: Secret | Config): StoredFileRow {
  return {
    id: ID,
    name: Spec?.Name ?? '',
    stack: optional(Spec?.Labels[stackLabel]),
    createdAt: CreatedAt,
  };
}

function optional(text: string | undefined): string | undefined {
  return text || undefined;
}

function optionalList<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}

function optionalLabels(labels: Record<string, string> = {}): Record<string, string> | undefined {
  const shown = Object.entries(labels).filter(([name]) => ![stackLabel, versionLabel, levelLabel].includes(name));
  return shown.length === 0 ? undefined : Object.fromEntries(shown);
}
