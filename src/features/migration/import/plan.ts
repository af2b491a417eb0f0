import { compareNames } from '../../../cli/base/output/name-order.js';
import type { ImportRequest, Mount, Node, Secret, Service, ServiceSpec, Task } from '../../../model/api-types.js';
import { isCronjob, isCronjobTool, isEndingCronjob, timezoneOfTool } from '../../../model/service/cronjob.js';
import { localVolumesOf } from '../../../model/service/local-volumes.js';
import { isJob } from '../../../model/service/service-mode.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { TaskSpec } from '../../../model/types.js';
import { locateBindMounts, locateReplicas } from './locate-replicas.js';
import { isSecretReader } from './read-secrets.js';
import type { DockerNetwork, DockerSwarm } from './read-swarm.js';

export type ImportedKind = 'service' | 'network' | 'secret' | 'config' | 'node' | 'volume';

/** What becomes of an object of the Docker Swarm. */
export interface ReportedObject {
  Kind: ImportedKind;
  Name: string;
  /** `unchanged`: it is the same here. `adapted`: with the changes in the remarks. `omitted`: it does not come along. */
  Result: 'unchanged' | 'adapted' | 'omitted';
  /** What is to know or to do, a sentence each. */
  Remarks: string[];
}

export interface ImportPlan {
  /** Without the values of secrets, and without credentials for registries. */
  request: ImportRequest & Required<Pick<ImportRequest, 'Secrets' | 'Services'>>;
  report: ReportedObject[];
}

/** How a Docker Swarm is declared to a Shoal cluster, and what its owner must know of it. `all`: its services, if `swarm` has only some. Pure. */
export function planImport(swarm: DockerSwarm, all = swarm.services): ImportPlan {
  const report: ReportedObject[] = [];
  const add = (Kind: ImportedKind, Name: string, Result: ReportedObject['Result'], Remarks: string[] = []): boolean => {
    report.push({ Kind, Name, Result, Remarks });
    return Result !== 'omitted';
  };
  const names = new Names(swarm);
  const omitted = new Set<string>(); // ids

  const networks = swarm.networks.filter(isSwarmNetwork).filter((network) => {
    if (network.Driver === 'overlay') return add('network', network.Name ?? '', 'unchanged');
    omitted.add(network.Id ?? '');
    return add('network', network.Name ?? '', 'omitted', [
      `networks with the driver ${network.Driver} are not imported: an engine cannot have two on one interface or subnet. After Docker has released the network, create it and deploy its services in Shoal`,
    ]);
  });
  const secrets = swarm.secrets.filter(({ Spec }) => {
    const reason = unreadableReason(Spec);
    if (reason === undefined) return add('secret', Spec?.Name ?? '', 'unchanged');
    return add('secret', Spec?.Name ?? '', 'omitted', [
      `${reason}. Create it manually in Shoal before you import the services that use it`,
    ]);
  });
  for (const { Spec } of swarm.configs) add('config', Spec?.Name ?? '', 'unchanged');
  const services = swarm.services.filter((service) => {
    if (isSecretReader(service)) return false;
    const reason = omissionReason(service, names, omitted);
    if (reason !== undefined) return add('service', service.Spec?.Name ?? '', 'omitted', [reason]);
    const { changes, notes } = remarksOn(service, names);
    return add('service', service.Spec?.Name ?? '', changes.length > 0 ? 'adapted' : 'unchanged', [
      ...changes,
      ...notes,
    ]);
  });
  const nodes = swarm.nodes.filter((node) => {
    const name = hostnameOf(node);
    const hasLabels = Object.keys(node.Spec?.Labels ?? {}).length > 0;
    if (hasLabels && names.isAmbiguous(name)) {
      return add('node', name, 'omitted', [
        'several nodes have this hostname. Set their labels in Shoal with `shoal node update --label-add`',
      ]);
    }
    const isActive = (node.Spec?.Availability ?? 'active') === 'active';
    add(
      'node',
      name,
      'unchanged',
      isActive ? [] : [`only its labels are imported, not its availability (${node.Spec?.Availability})`],
    );
    return hasLabels;
  });
  const volumes = volumesOf(services, swarm.tasks, names);
  for (const [name, remark] of remarksOnVolumes(services, volumes)) add('volume', name, 'unchanged', [remark]);

  const tool = all.find(({ Spec }) => isCronjobTool(Spec));
  const order: readonly ImportedKind[] = ['service', 'network', 'secret', 'config', 'node', 'volume'];
  report.sort((a, b) => order.indexOf(a.Kind) - order.indexOf(b.Kind) || compareNames(a.Name, b.Name));
  return {
    report,
    request: {
      Networks: networks.map((network) => ({
        Network: networkRequest(network),
        UsedAddresses: usedAddresses(network.Id ?? '', swarm),
      })),
      Secrets: secrets.map(({ Spec }) => ({ ...Spec })),
      Configs: swarm.configs.map(({ Spec }) => ({ ...Spec })),
      Services: services.map((service) => ({
        Spec: translatedSpec(service, names),
        VirtualIPs: (service.Endpoint?.VirtualIPs ?? [])
          .map(({ NetworkID = '', Addr }) => ({ NetworkID: names.network(NetworkID), Addr }))
          .filter(({ NetworkID, Addr }) => Addr && networks.some(({ Name }) => Name === NetworkID)),
        Ports: service.Endpoint?.Ports ?? [],
        ...(awaitsNextRun(service, swarm.tasks) && service.Spec?.Mode?.Replicated?.Replicas !== 0 && { HasRun: true }),
        ...(tool && isCronjob(service.Spec) && { CronjobTimezone: timezoneOfTool(tool.Spec) }),
      })),
      Nodes: nodes.map((node) => ({ Hostname: hostnameOf(node), Labels: node.Spec?.Labels ?? {} })),
      Volumes: volumes,
      BindMounts: services.flatMap((service) => locateBindMounts(service, swarm.tasks, names)),
    },
  };
}

/** Whether the service gets its tasks from swarm-cronjob, and has none now. */
export function awaitsNextRun({ ID, Spec }: Service, tasks: readonly Task[]): boolean {
  const isAtWork = (task: Task) =>
    task.ServiceID === ID && !isFinal(task.DesiredState ?? '') && !isFinal(task.Status?.State ?? '');
  return isEndingCronjob(Spec) && !isJob(Spec?.Mode) && !tasks.some(isAtWork);
}

export const hostnameOf = ({ ID = '', Description }: Node): string => Description?.Hostname || ID;

/** Why nobody can read the value of a secret as it was created; undefined if it can be read. */
function unreadableReason(spec: Secret['Spec']): string | undefined {
  if (spec?.Driver?.Name) return `its value comes from the plugin ${spec.Driver.Name}, which is not supported`;
  return spec?.Templating?.Name
    ? 'its value is a template, and Docker Swarm only exposes the rendered result'
    : undefined;
}

/** Neither those of a single engine, nor those that the Swarm makes for itself. */
function isSwarmNetwork({ Scope, Ingress, Labels }: DockerNetwork): boolean {
  return Scope === 'swarm' && !Ingress && Labels?.['com.docker.swarm.predefined'] === undefined;
}

/** Names by the ids of the Docker Swarm. */
class Names {
  readonly #networks: ReadonlyMap<string, string>;
  readonly #nodes: ReadonlyMap<string, string>;

  constructor({ networks, nodes }: DockerSwarm) {
    this.#networks = new Map(networks.map(({ Id = '', Name = '' }) => [Id, Name]));
    this.#nodes = new Map(nodes.map((node) => [node.ID ?? '', hostnameOf(node)]));
  }

  network(id: string): string {
    return this.#networks.get(id) ?? id;
  }

  node(id: string): string | undefined {
    return this.#nodes.get(id);
  }

  isAmbiguous(hostname: string): boolean {
    return [...this.#nodes.values()].filter((one) => one === hostname).length > 1;
  }
}

/** Why a service cannot come along, and what to do; undefined if it can. */
function omissionReason({ Spec }: Service, names: Names, omitted: ReadonlySet<string>): string | undefined {
  const container = Spec?.TaskTemplate?.ContainerSpec;
  if (Spec?.TaskTemplate?.Runtime === 'plugin' || container === undefined)
    return 'it installs a plugin, which Shoal services cannot do. Run `docker plugin install` on each node';
  const network = attachmentsOf(Spec).find(({ Target = '' }) => omitted.has(Target));
  if (network !== undefined) return `its network ${names.network(network.Target ?? '')} is not imported`;
  const volume = (container.Mounts ?? []).find(({ Type }) => Type === 'cluster');
  if (volume !== undefined) {
    return `cluster volumes (${volume.Source}) are not supported. Mount the storage with a volume driver of the engine, or as NFS`;
  }
  const port = (Spec?.EndpointSpec?.Ports ?? []).find(isIngressSCTP);
  if (port !== undefined) {
    return `port ${port.PublishedPort || port.TargetPort}/sctp is published in ingress mode. Publish it with mode=host, then import again`;
  }
  return undefined;
}

type Port = NonNullable<NonNullable<ServiceSpec['EndpointSpec']>['Ports']>[number];
const isIngressSCTP = ({ Protocol, PublishMode }: Port): boolean => Protocol === 'sctp' && PublishMode !== 'host';

export const attachmentsOf = (spec: ServiceSpec | undefined) => [
  ...(spec?.TaskTemplate?.Networks ?? []),
  ...(spec?.Networks ?? []),
];

const unfinishedUpdate: Readonly<Record<string, string>> = {
  updating: 'is being updated',
  paused: 'has a paused update',
  rollback_started: 'is being rolled back',
  rollback_paused: 'has a paused rollback',
};

/** What differs here, and what else its owner must know. */
function remarksOn({ Spec, UpdateStatus }: Service, names: Names): { changes: string[]; notes: string[] } {
  const changes: string[] = [];
  const notes: string[] = [];
  for (const constraint of Spec?.TaskTemplate?.Placement?.Constraints ?? []) {
    const translated = translateConstraint(constraint, names);
    if (translated !== constraint)
      changes.push(`the constraint ${constraint} becomes ${translated}, because node IDs differ in Shoal`);
    else if (nodeIDConstraint.test(constraint))
      notes.push(
        `the constraint ${constraint} matches no node, because node IDs differ in Shoal. Use a hostname instead`,
      );
  }
  const update = unfinishedUpdate[UpdateStatus?.State ?? ''];
  if (update !== undefined) notes.push(`it ${update} in the Docker Swarm; its latest specification is imported`);
  if (Spec?.Mode?.ReplicatedJob || Spec?.Mode?.GlobalJob)
    notes.push('this job runs again in Shoal as soon as it is allowed to start');
  for (const { Type, Source, Target, ReadOnly } of Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []) {
    if (Type === 'volume' && !Source && !ReadOnly)
      notes.push(`its tasks start in Shoal without the data in ${Target}, which is an anonymous volume`);
  }
  return { changes, notes };
}

const nodeIDConstraint = /^\s*node\.id\s*(==|!=)\s*(\S+)\s*$/i;

/** Nodes have other ids here, and the same host names. A node that is unknown, or shares its name, stays as it is. */
function translateConstraint(constraint: string, names: Names): string {
  const [, operator, id = ''] = nodeIDConstraint.exec(constraint) ?? [];
  const hostname = names.node(id);
  return hostname === undefined || names.isAmbiguous(hostname) ? constraint : `node.hostname${operator}${hostname}`;
}

function translatedSpec({ Spec = {} }: Service, names: Names): ServiceSpec {
  const { TaskTemplate = {} } = Spec;
  const translateTargets = (networks: ServiceSpec['Networks']) =>
    networks?.map((one) => ({ ...one, Target: names.network(one.Target ?? '') }));
  const { Placement } = TaskTemplate;
  return {
    ...Spec,
    ...(Spec.Networks && { Networks: translateTargets(Spec.Networks) }),
    TaskTemplate: {
      ...TaskTemplate,
      ...(TaskTemplate.Networks && { Networks: translateTargets(TaskTemplate.Networks) }),
      ...(Placement?.Constraints && {
        Placement: { ...Placement, Constraints: Placement.Constraints.map((one) => translateConstraint(one, names)) },
      }),
    },
  };
}

/** VXLAN ids are the Swarm's own, as every network has one here. */
const vxlanOption = 'com.docker.network.driver.overlay.vxlanid_list';

function networkRequest(
  network: DockerNetwork,
): NonNullable<NonNullable<ImportRequest['Networks']>[number]['Network']> {
  const { Name, Driver, EnableIPv6, IPAM, Internal, Attachable, Labels } = network;
  const { [vxlanOption]: _, ...Options } = network.Options ?? {};
  return { Name, Driver, Scope: 'swarm', EnableIPv6, IPAM, Internal, Attachable, Options, Labels: Labels ?? {} };
}

/** The addresses that services and tasks have on a network. */
function usedAddresses(networkID: string, { services, tasks }: DockerSwarm): string[] {
  const virtual = services
    .flatMap(({ Endpoint }) => Endpoint?.VirtualIPs ?? [])
    .filter((one) => one.NetworkID === networkID);
  const attached = tasks
    .flatMap(({ NetworksAttachments }) => NetworksAttachments ?? [])
    .filter(({ Network }) => Network?.ID === networkID);
  const all = [...virtual.map(({ Addr = '' }) => Addr), ...attached.flatMap(({ Addresses }) => Addresses ?? [])];
  return [...new Set(all)].filter((address) => address !== '').sort();
}

type LocatedVolume = NonNullable<ImportRequest['Volumes']>[number] & {
  Volume: string;
  ServiceName: string;
  Hostname: string;
};

function volumesOf(services: readonly Service[], tasks: readonly Task[], names: Names): LocatedVolume[] {
  return services.flatMap((service) => {
    const volumes = localVolumes(service.Spec);
    return locateReplicas(service, volumes, tasks, names).flatMap((replica) =>
      volumes.map((Volume) => ({ Volume, ...replica })),
    );
  });
}

export const localVolumes = (spec: ServiceSpec | undefined) =>
  localVolumesOf((spec?.TaskTemplate ?? null) as TaskSpec | null);

function remarksOnVolumes(services: readonly Service[], located: readonly LocatedVolume[]): Map<string, string> {
  const remarks = new Map<string, string>();
  for (const { Spec } of services) {
    const local = new Set(localVolumes(Spec));
    for (const { Type, Source = '', VolumeOptions } of Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? ([] as Mount[])) {
      if (Type !== 'volume' || Source === '') continue;
      const driver = VolumeOptions?.DriverConfig?.Name || 'local';
      const hosts = [
        ...new Set(located.filter(({ Volume }) => Volume === Source).map(({ Hostname }) => Hostname)),
      ].sort(compareNames);
      if (!local.has(Source)) {
        remarks.set(
          Source,
          driver === 'local' ? 'its options are imported' : `needs the volume driver ${driver} on the nodes`,
        );
      } else if (hosts.length > 0) {
        remarks.set(
          Source,
          `its data stays on ${hosts.join(', ')}; the tasks that use it start there, once the machine has joined this cluster`,
        );
      } else remarks.set(Source, 'its data stays on the nodes that have it. Join those nodes to this cluster');
    }
  }
  return remarks;
}
