import { matchesStack } from '../../model/access/roles.js';
import type { MessageTypes } from '../../model/encoding/codec.js';
import type { LabelMap } from '../../model/labels/label-row.js';
import { labelTable } from '../../model/labels/label-table.js';
import { dataPathPortOf, wireGuardPort } from '../../model/network/data-path.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import { composeLabels } from '../../model/service/compose-labels.js';
import { parseNetworkOptionLabel } from '../../model/service/container-options/network-options.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { Driver, ServiceSpec } from '../../model/types.js';
import { memoizedByState, type View } from '../../store/view.js';
import { findNetwork } from '../services/find-network.js';

// What callers without the role admin may put into the specification of a service or a network. A field or label that has no rule here needs that role.

/** Checks that compare a value with the cluster's state. src/api/access/service-checks.ts and network-checks.ts have the function of each. */
export type StateCheck =
  'role' | 'host' | 'credentials' | 'volumes' | 'namespaces' | 'ports' | 'dns' | 'driver' | 'subnets';

/**
 * - `own`: affects only the object's own tasks, or uses capacity, for which stacks have no quota.
 * - `fields`, `labels`: each part has its own rule.
 * - `admin`: any value needs that role.
 * - `name`: see `authorizeName`, which applies to all kinds of objects.
 * - `visible`: a reference, which is resolved in the caller's view.
 * - `image`: see `authorizeImage`, which has to ask nodes and registries.
 * - `feature`: see src/features/rights.ts.
 */
type RuleName = StateCheck | 'own' | 'fields' | 'labels' | 'admin' | 'name' | 'visible' | 'image' | 'feature';

export interface RuleContext {
  view: View;
  /** The caller's stacks, as a pattern; '' for all. */
  stacks: string;
  /** Null for a network. */
  service: ServiceSpec | null;
}

/** A function describes the parts of a value that need the role admin. `name`: of the field or label. */
export type TokenRule<T> =
  RuleName | readonly RuleName[] | ((value: T, context: RuleContext, name: string) => string[]);

type FieldRules<Message> = { [Field in keyof Message]?: TokenRule<NonNullable<Message[Field]>> };

/** The same rule for several names, which white space separates. */
const each = <Rule extends TokenRule<never>>(rule: Rule, names: string, prefix = '') =>
  Object.fromEntries(names.split(/\s+/).map((name) => [prefix + name, rule]));
const own = (names: string): object => each('own', names);

const adminIf =
  <T>(test: (value: T, context: RuleContext, name: string) => boolean): TokenRule<T> =>
  (value, context, name) =>
    test(value, context, name) ? [`${name}=${value}`] : [];

const namespacedSysctl = /^(?:net\.|fs\.mqueue\.|kernel\.(?:msg|sem$|shm|domainname$))/;
const localLogDrivers = ['', 'json-file', 'local', 'journald', 'none'];
const localLogOption = /^(?:max-size|max-file|compress|mode|max-buffer-size|tag|(?:labels|env)(?:-regex)?)$/;
/** Those of a container that asks for none. */
const defaultWeights = { cpu: 1024, io: 500 };

/** The engine sends logs from the node's own network, also to its Unix sockets, and with its files and cloud credentials. */
function remoteLogging({ Name, Options }: Driver, { view }: RuleContext): string[] {
  const usual = view.cluster()?.Spec?.TaskDefaults?.LogDriver;
  const options = Object.entries(Options).filter(
    ([key, value]) => !localLogOption.test(key) && usual?.Options[key] !== value,
  );
  return [
    ...([...localLogDrivers, usual?.Name].includes(Name) ? [] : [`the log driver ${Name}`]),
    ...options.map(([key, value]) => `the log option ${key}=${value}`),
  ];
}

/** Nodes recognise the containers, volumes and networks of Shoal, of stacks and of Compose projects by these. */
function ownerLabels(labels: LabelMap, { stacks }: RuleContext, ownerKeys: readonly string[]): string[] {
  const isReserved = ([key, value]: [string, string]) =>
    labelTable.some(({ name, isOwn }) => isOwn && name === key && labelRules[key] !== 'host') ||
    (stacks !== '' && ownerKeys.includes(key) && !matchesStack(stacks, value));
  return Object.entries(labels)
    .filter(isReserved)
    .map(([key, value]) => `the label ${key}=${value}`);
}

/** Where other stacks or machines have addresses too, a fixed one could be theirs. */
function hasNeighbours(reference: string, { view, stacks }: RuleContext): boolean {
  const network = findNetwork(view, reference);
  return stacks !== '' && (!network || isPerNode(network) || !matchesStack(stacks, stackOf(network)));
}

const clusterPortsOf = memoizedByState(
  (view) => new Set(Array.from(view.list('Node'), ({ Status }) => Status?.ClusterAddr.split(':').at(-1))),
);

/** Those of SSH, of Docker Engine and Docker Swarm, and of the nodes' daemons. Each is free for a moment while its program restarts. */
function nodePort(port: number, { view }: RuleContext): string[] {
  const tunnelPort = dataPathPortOf(view.cluster());
  const isOfNodes =
    [22, 2375, 2376, 2377, 7946, tunnelPort, wireGuardPort(tunnelPort)].includes(port) ||
    clusterPortsOf(view).has(String(port));
  return isOfNodes ? [`the nodes' own port ${port}`] : [];
}

export const fieldRules: { readonly [Name in keyof MessageTypes]?: FieldRules<MessageTypes[Name]> } = {
  ServiceSpec: {
    ...own('Mode UpdateConfig RollbackConfig'),
    Name: ['name', 'dns'],
    Labels: 'labels',
    TaskTemplate: 'fields',
    Networks: 'fields',
    EndpointSpec: 'fields',
  },
  ServiceMode: own('Replicated Global ReplicatedJob GlobalJob'),
  ReplicatedService: own('Replicas'),
  ReplicatedJob: own('MaxConcurrent TotalCompletions'),
  UpdateConfig: own('Parallelism Delay FailureAction Monitor MaxFailureRatio Order'),
  EndpointSpec: { Mode: 'own', Ports: ['ports', 'host'] },
  PortConfig: { ...own('Name TargetPort'), Protocol: 'ports', PublishMode: 'ports', PublishedPort: nodePort },
  NetworkAttachmentConfig: { Target: ['visible', 'host', 'dns'], Aliases: 'dns', DriverOpts: 'own' },
  TaskSpec: {
    ...own('Resources RestartPolicy Placement ForceUpdate'),
    ContainerSpec: 'fields',
    Networks: 'fields',
    LogDriver: remoteLogging,
    Runtime: adminIf((runtime) => runtime !== 'container'),
    PluginSpec: 'admin',
    NetworkAttachmentSpec: 'admin',
  },
  Driver: own('Name Options'), // each field of this type has its own rule
  ResourceRequirements: own('Limits Reservations SwapBytes MemorySwappiness'),
  Limit: own('NanoCPUs MemoryBytes Pids'),
  ResourceObject: own('NanoCPUs MemoryBytes GenericResources'),
  GenericResource: own('NamedResourceSpec DiscreteResourceSpec'),
  NamedGenericResource: own('Kind Value'),
  DiscreteGenericResource: own('Kind Value'),
  RestartPolicy: own('Condition Delay MaxAttempts Window'),
  Placement: own('Constraints Preferences MaxReplicas Platforms'),
  PlacementPreference: own('Spread'),
  SpreadOver: own('SpreadDescriptor'),
  Platform: own('Architecture OS'),
  ContainerSpec: {
    ...own('Command Args Env Dir User Groups StopSignal StopGracePeriod TTY OpenStdin ReadOnly Init'),
    ...own('Healthcheck Hosts DNSConfig Isolation CapabilityDrop'),
    Image: 'image',
    Labels: (labels, context) => ownerLabels(labels, context, [stackLabel, composeLabels.project]),
    Hostname: 'dns',
    Privileges: 'fields',
    Mounts: ['host', 'volumes'],
    Secrets: 'fields',
    Configs: 'fields',
    CapabilityAdd: 'host',
    Sysctls: (sysctls) =>
      Object.entries(sysctls).flatMap(([key, value]) =>
        namespacedSysctl.test(key) ? [] : `the sysctl ${key}=${value}`,
      ),
    // These two let a process raise its priority above that of the node's own.
    Ulimits: (limits) =>
      limits.flatMap(({ Name, Hard }) => (/^(?:rtprio|nice)$/i.test(Name) && Hard ? `the ulimit ${Name}=${Hard}` : [])),
    OomScoreAdj: (score) => (score < 0 ? [`oom_score_adj=${score}`] : []),
  },
  HealthConfig: own('Test Interval Timeout StartPeriod StartInterval Retries'),
  DNSConfig: own('Nameservers Search Options'),
  Ulimit: own('Name Hard Soft'),
  SecretReference: { SecretID: ['visible', 'credentials'], SecretName: 'own', File: 'own' },
  ConfigReference: { ConfigID: 'visible', ConfigName: 'own', File: 'own', Runtime: 'own' },
  FileTarget: own('Name UID GID Mode'),
  Privileges: { ...each('host', 'SELinuxContext Seccomp AppArmor'), CredentialSpec: 'fields', NoNewPrivileges: 'own' },
  CredentialSpec: { Config: 'visible', File: 'admin', Registry: 'admin' },
  SELinuxContext: each('host', 'Disable User Role Type Level'),
  SeccompOpts: each('host', 'Mode Profile'),
  AppArmorOpts: { Mode: 'host' },
  Mount: {
    ...own('Target Consistency TmpfsOptions'),
    ...each(['host', 'volumes'], 'Type Source ReadOnly BindOptions VolumeOptions ImageOptions'),
  },
  BindOptions: each('host', 'Propagation NonRecursive CreateMountpoint ReadOnlyNonRecursive ReadOnlyForceRecursive'),
  VolumeOptions: {
    NoCopy: 'own',
    Labels: (labels, context) => ownerLabels(labels, context, []),
    DriverConfig: 'host',
    Subpath: 'volumes',
  },
  TmpfsOptions: own('SizeBytes Mode'),
  ImageOptions: { Subpath: 'host' },

  NetworkSpec: {
    ...own('IPv6Enabled Internal Attachable Scope'),
    Name: 'name',
    Labels: (labels, context) => ownerLabels(labels, context, [composeLabels.project]),
    DriverConfiguration: 'driver',
    IPAMOptions: 'fields',
    Ingress: 'admin',
    ConfigFrom: 'admin',
  },
  IPAMOptions: { Driver: 'driver', Configs: 'fields' },
  IPAMConfig: each('subnets', 'Subnet Range Gateway AuxiliaryAddresses'),
};

const labels = (rule: TokenRule<string>, names: string, group = '') => each(rule, names, `shoal.${group}`);

/** By the name of their row in the table of labels. `role`: the row says which values need a role. */
export const labelRules: Readonly<Record<string, TokenRule<string>>> = {
  ...labels('own', 'sticky source drain hold discovery count-requests', 'lb.'),
  ...labels('own', 'ports.PORT ports.target.PORT external-links expose depends-on placement rebalance notify'),
  ...labels('own', 'masked accept-data-loss'),
  ...labels('own', 'job.run at-most-one at-most-one.lease listen listen.timeout recovery.hold schedule'),
  ...labels('own', 'timezone overlap deadline image suspend', 'schedule.'),
  ...labels('own', 'replicas share duration tolerance min-requests promote', 'canary.'),
  ...labels('own', 'min max cpu memory requests connections down-delay warmup', 'scale.'),
  ...labels('own', 'follow action window timezone min-age interval backup', 'image.'),
  ...labels('role', 'priority volume.directories'),
  ...labels(['role', 'host'], 'lb.busy-port'),
  ...labels('host', 'project.paths project.files docker-socket'),
  ...labels('admin', 'takeover takeover.placeholder import.helper'),

  ...labels('feature', 'host path acme-resolver acme-challenge forward-auth', 'http.'),
  ...labels(['feature', 'credentials'], 'certificate passwords routes.NAME.KEY', 'http.'),
  ...labels('own', 'port strip-prefix repeated-slashes protocol plain allow redirect permanent-redirect', 'http.'),
  ...labels('own', 'request-headers response-headers forward-auth-headers forward-auth-cookies compress', 'http.'),
  ...labels('own', 'rate-limit rate-limit-burst rewrite-path sticky-cookie', 'http.'),
  ...labels('own', 'origins methods headers expose-headers credentials', 'http.cors-'),

  ...labels('own', 'placement overlap unpinned', 'volume.'),
  ...labels('feature', 'backup backup.verify backup.verify.command', 'volume.'),
  ...labels('feature', 'copies interval max-pause failover max-loss', 'volume.'),
  ...labels(['feature', 'role'], 'repository', 'volume.backup.'),
  ...labels(['feature', 'credentials'], 'password credentials', 'volume.backup.'),
  ...labels('own', 'keep command covers direct exclude timezone timeout verify.timeout', 'volume.backup.'),

  ...labels('role', 'privileged devices device-cgroup-rules uts userns-mode cgroup annotations security-opt'),
  ...labels('role', 'volumes.selinux post-start pre-stop'),
  ...labels(['role', 'namespaces'], 'pid ipc'),
  ...labels('namespaces', 'network-mode volumes-from'),
  ...labels('own', 'gpus shm-size tmpfs cpuset cpuset-mems cpu-period cpu-quota memswap-limit mem-swappiness'),
  ...labels('own', 'storage-opt domainname pull-policy health-http'),
  ...labels('own', 'read-bps write-bps read-iops write-iops', 'blkio-config.device-'),
  ...labels('admin', 'cgroup-parent cpu-rt-period cpu-rt-runtime'),
  // Another runtime may be a way out of the node's default sandbox. NVIDIA's is an older spelling of `gpus`.
  'shoal.runtime': adminIf((runtime) => runtime !== 'nvidia'),
  'shoal.oom-kill-disable': adminIf((text) => text !== 'false'),
  'shoal.cpu-shares': adminIf((text) => Number(text) > defaultWeights.cpu),
  'shoal.blkio-config.weight': adminIf((text) => Number(text) > defaultWeights.io),
  'shoal.blkio-config.weight-device': 'admin',

  ...labels('own', 'priority gw-priority', 'networks.NETWORK.'),
  ...labels(
    adminIf((_, context, name) => hasNeighbours(parseNetworkOptionLabel(name)?.network ?? '', context)),
    'ipv4-address ipv6-address mac-address link-local-ips',
    'networks.NETWORK.',
  ),
  'shoal.mac-address': adminIf((_, context) =>
    hasNeighbours(networkAttachmentsOf(context.service)[0]?.Target ?? 'bridge', context),
  ),
};
