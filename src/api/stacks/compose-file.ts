import { isAutoscaled } from '../../model/service/scaling/scale-labels.js';
import { imageLabel, stackLabel } from '../../model/service/stack-label.js';
import type {
  ContainerSpec,
  HealthConfig,
  Mount,
  Network,
  Privileges,
  Service,
  ServiceSpec,
  TaskSpec,
  UpdateConfig,
} from '../../model/types.js';
import type { View } from '../../store/view.js';
import loadYAML from './load-yaml.cjs';

// What a stack consists of now, as a compose file that deploys the same again. Options that compose files have keys for but services do not are in the
// labels that stand for them, and work as such.

const nodeNetworks: ReadonlySet<string> = new Set(['host', 'none', 'bridge']);

type Fields = Record<string, unknown>;

/** Collects what services use of the stack. */
interface Sections {
  networks: Map<string, Fields>;
  volumes: Map<string, Fields>;
  secrets: Map<string, Fields>;
  configs: Map<string, Fields>;
}

/** Undefined if the stack has no service. */
export function composeFileOf(view: View, stack: string): string | undefined {
  const services = [...view.list('Service')].filter(({ Spec }) => Spec?.Labels[stackLabel] === stack);
  if (services.length === 0) return undefined;
  const sections: Sections = { networks: new Map(), volumes: new Map(), secrets: new Map(), configs: new Map() };
  const file = {
    services: Object.fromEntries(
      services
        .map((service): [string, Fields] => [
          keyOf(stack, service.Spec!.Name),
          describe(view, stack, service, sections),
        ])
        .sort(([a], [b]) => (a < b ? -1 : 1)),
    ),
    ...Object.fromEntries(Object.entries(sections).map(([name, objects]) => [name, Object.fromEntries(objects)])),
  };
  // Quoted as YAML 1.1 needs it: some tools read "on" as true and "1:30" as a number.
  const { stringify } = loadYAML();
  return stringify(escapeVariables(withoutEmpty(file)), { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
}

/** The name within the compose file. */
function keyOf(stack: string, name: string): string {
  return name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
}

function describe(view: View, stack: string, { Spec: spec }: Service, sections: Sections): Fields {
  const { TaskTemplate: template, Labels: labels, EndpointSpec: endpoint } = spec!;
  const container = template?.ContainerSpec;
  if (!template || !container) return {};
  return {
    image: labels[imageLabel] ?? container.Image,
    ...describeContainer(container),
    environment: container.Env,
    labels: without(container.Labels, stackLabel),
    healthcheck: describeHealth(container.Healthcheck),
    security_opt: describePrivileges(container.Privileges),
    volumes: container.Mounts.map((mount) => describeMount(stack, mount, sections)),
    ...describeFiles(stack, container, sections),
    ...describeNetworks(view, stack, spec!, sections),
    logging: { driver: template.LogDriver?.Name, options: template.LogDriver?.Options },
    ports: endpoint?.Ports.map((port) => ({
      target: port.TargetPort,
      published: port.PublishedPort || undefined,
      protocol: port.Protocol,
      mode: port.PublishMode,
    })),
    deploy: {
      ...describeMode(spec!),
      labels: without(labels, stackLabel, imageLabel),
      endpoint_mode: endpoint?.Mode === 'dnsrr' ? 'dnsrr' : undefined,
      update_config: describeUpdate(spec!.UpdateConfig),
      rollback_config: describeUpdate(spec!.RollbackConfig),
      ...describeTemplate(template),
    },
  };
}

function describeContainer(container: ContainerSpec): Fields {
  return {
    entrypoint: container.Command,
    command: container.Args,
    hostname: container.Hostname,
    user: container.User,
    group_add: container.Groups,
    working_dir: container.Dir,
    stop_signal: container.StopSignal,
    stop_grace_period: duration(container.StopGracePeriod),
    tty: container.TTY || undefined,
    stdin_open: container.OpenStdin || undefined,
    read_only: container.ReadOnly || undefined,
    init: container.Init,
    isolation: container.Isolation === 'default' ? '' : container.Isolation,
    extra_hosts: container.Hosts.flatMap((line) => {
      const [address = '', ...names] = line.split(/\s+/);
      return names.map((name) => `${name}=${address}`);
    }),
    dns: container.DNSConfig?.Nameservers,
    dns_search: container.DNSConfig?.Search,
    dns_opt: container.DNSConfig?.Options,
    sysctls: container.Sysctls,
    cap_add: container.CapabilityAdd,
    cap_drop: container.CapabilityDrop,
    ulimits: Object.fromEntries(container.Ulimits.map(({ Name, Soft, Hard }) => [Name, { soft: Soft, hard: Hard }])),
    oom_score_adj: container.OomScoreAdj || undefined,
  };
}

function describeHealth(health: HealthConfig | null): Fields | undefined {
  if (health === null) return undefined;
  if (health.Test[0] === 'NONE') return { disable: true };
  return {
    test: health.Test,
    interval: duration(health.Interval),
    timeout: duration(health.Timeout),
    start_period: duration(health.StartPeriod),
    start_interval: duration(health.StartInterval),
    retries: health.Retries || undefined,
  };
}

function describePrivileges(privileges: Privileges | null): string[] {
  if (privileges === null) return [];
  const { SELinuxContext: selinux, Seccomp: seccomp, AppArmor: apparmor } = privileges;
  const context = (['User', 'Role', 'Type', 'Level'] as const).flatMap((part) =>
    selinux?.[part] ? [`label:${part.toLowerCase()}:${selinux[part]}`] : [],
  );
  return [
    ...(privileges.NoNewPrivileges ? ['no-new-privileges:true'] : []),
    ...(seccomp?.Mode === 'unconfined' ? ['seccomp:unconfined'] : []),
    ...(apparmor?.Mode === 'disabled' ? ['apparmor:unconfined'] : []),
    ...(selinux?.Disable ? ['label:disable'] : []),
    ...context,
  ];
}

function describeMount(stack: string, mount: Mount, { volumes }: Sections): Fields {
  const { Type: type, Source: source, VolumeOptions: options, BindOptions: bind, TmpfsOptions: tmpfs } = mount;
  const isNamed = type === 'volume' && source !== '';
  if (isNamed) {
    const isOwn = options?.Labels[stackLabel] === stack;
    const driver = options?.DriverConfig;
    volumes.set(keyOf(stack, source), {
      name: source,
      ...(isOwn
        ? { driver: driver?.Name, driver_opts: driver?.Options, labels: without(options!.Labels, stackLabel) }
        : { external: true }),
    });
  }
  return {
    type,
    source: isNamed ? keyOf(stack, source) : source,
    target: mount.Target,
    read_only: mount.ReadOnly || undefined,
    consistency: mount.Consistency === 'default' ? '' : mount.Consistency,
    volume: { nocopy: options?.NoCopy || undefined, subpath: options?.Subpath },
    bind: {
      propagation: bind?.Propagation,
      create_host_path: bind?.CreateMountpoint,
      recursive: bind?.NonRecursive
        ? 'disabled'
        : bind?.ReadOnlyForceRecursive
          ? 'readonly'
          : bind?.ReadOnlyNonRecursive
            ? 'writable'
            : '',
    },
    tmpfs: { size: tmpfs?.SizeBytes || undefined, mode: tmpfs?.Mode || undefined },
  };
}

/** The content of secrets is not known outside of their tasks, so both stay what is in the cluster. */
function describeFiles(stack: string, { Secrets, Configs }: ContainerSpec, { secrets, configs }: Sections): Fields {
  const describeFile = (name: string, file: ContainerSpec['Secrets'][number]['File'], section: Map<string, Fields>) => {
    section.set(keyOf(stack, name), { name, external: true });
    return { source: keyOf(stack, name), target: file?.Name, uid: file?.UID, gid: file?.GID, mode: file?.Mode };
  };
  return {
    secrets: Secrets.map(({ SecretName, File }) => describeFile(SecretName, File, secrets)),
    configs: Configs.filter(({ Runtime }) => Runtime === null).map(({ ConfigName, File }) =>
      describeFile(ConfigName, File, configs),
    ),
  };
}

function describeNetworks(view: View, stack: string, spec: ServiceSpec, { networks }: Sections): Fields {
  const attachments = spec.TaskTemplate?.Networks ?? [];
  const nodeNetwork = attachments.find(({ Target }) => nodeNetworks.has(Target));
  if (nodeNetwork !== undefined) return { network_mode: nodeNetwork.Target };
  const service = keyOf(stack, spec.Name);
  const used = attachments.flatMap(({ Target, Aliases, DriverOpts }): [string, Fields][] => {
    const network = view.get('Network', Target);
    if (!network?.Spec) return [];
    const key = keyOf(stack, network.Spec.Name);
    networks.set(key, describeNetwork(stack, network));
    return [[key, { aliases: Aliases.filter((alias) => alias !== service), driver_opts: DriverOpts }]];
  });
  const withOptions = used.map(([key, options]) => [key, withoutEmpty(options) ?? null] as const);
  const areBare = withOptions.every(([, options]) => options === null);
  return { networks: areBare ? withOptions.map(([key]) => key) : Object.fromEntries(withOptions) };
}

function describeNetwork(stack: string, { Spec }: Network): Fields {
  const { Name: name, Labels: labels, DriverConfiguration: driver, IPAMOptions: addresses } = Spec!;
  if (labels[stackLabel] !== stack) return { name, external: true };
  return {
    name,
    driver: driver?.Name,
    driver_opts: driver?.Options,
    internal: Spec!.Internal || undefined,
    attachable: Spec!.Attachable || undefined,
    enable_ipv6: Spec!.IPv6Enabled || undefined,
    ipam: {
      config: addresses?.Configs.map(({ Subnet, Range, Gateway }) => ({
        subnet: Subnet,
        ip_range: Range,
        gateway: Gateway,
      })),
    },
    labels: without(labels, stackLabel),
  };
}

function describeMode({ Mode: mode, Labels }: ServiceSpec): Fields {
  if (mode?.Global) return { mode: 'global' };
  if (mode?.GlobalJob) return { mode: 'global-job' };
  if (mode?.ReplicatedJob) return { mode: 'replicated-job', replicas: mode.ReplicatedJob.TotalCompletions };
  return isAutoscaled(Labels) ? {} : { replicas: mode?.Replicated?.Replicas };
}

function describeUpdate(config: UpdateConfig | null): Fields | undefined {
  if (config === null) return undefined;
  return {
    parallelism: config.Parallelism,
    delay: duration(config.Delay),
    failure_action: config.FailureAction,
    monitor: duration(config.Monitor),
    max_failure_ratio: config.MaxFailureRatio || undefined,
    order: config.Order,
  };
}

function describeTemplate({ Resources, RestartPolicy: restart, Placement: placement }: TaskSpec): Fields {
  const { Limits: limits, Reservations: reservations } = Resources ?? {};
  const amounts = (of: { NanoCPUs: number; MemoryBytes: number } | null | undefined) => ({
    cpus: of?.NanoCPUs ? String(of.NanoCPUs / 1e9) : undefined,
    memory: of?.MemoryBytes ? size(of.MemoryBytes) : undefined,
  });
  return {
    resources: {
      limits: { ...amounts(limits), pids: limits?.Pids || undefined },
      reservations: {
        ...amounts(reservations),
        generic_resources: reservations?.GenericResources.flatMap(({ DiscreteResourceSpec: one }) =>
          one ? [{ discrete_resource_spec: { kind: one.Kind, value: one.Value } }] : [],
        ),
      },
    },
    restart_policy: {
      condition: restart?.Condition,
      delay: duration(restart?.Delay),
      max_attempts: restart?.MaxAttempts || undefined,
      window: duration(restart?.Window),
    },
    placement: {
      constraints: placement?.Constraints,
      preferences: placement?.Preferences.map(({ Spread }) => ({ spread: Spread?.SpreadDescriptor })),
      max_replicas_per_node: placement?.MaxReplicas || undefined,
    },
  };
}

/** In the largest unit that needs no fraction; undefined for 0, which means the default. */
function duration(time_ns: number | undefined): string | undefined {
  if (!time_ns) return undefined;
  const [unit, size_ns] = (
    [
      ['h', 3600e9],
      ['m', 60e9],
      ['s', 1e9],
      ['ms', 1e6],
      ['us', 1e3],
    ] as const
  ).find(([, one]) => time_ns % one === 0) ?? ['ns', 1];
  return `${time_ns / size_ns}${unit}`;
}

function size(bytes: number): string {
  const [unit, one] = (
    [
      ['g', 2 ** 30],
      ['m', 2 ** 20],
      ['k', 2 ** 10],
    ] as const
  ).find(([, of]) => bytes % of === 0) ?? ['b', 1];
  return `${bytes / one}${unit}`;
}

function without(labels: Readonly<Record<string, string>>, ...names: readonly string[]): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([name]) => !names.includes(name)));
}

/** Without what says nothing: compose files leave it out. Undefined if nothing is left. Null stays, for a network without options. */
function withoutEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map((one) => withoutEmpty(one) ?? one);
  if (typeof value !== 'object' || value === null) return value === '' ? undefined : value;
  const entries = Object.entries(value)
    .map(([key, part]) => [key, part === null ? null : withoutEmpty(part)] as const)
    .filter(([, part]) => part !== undefined);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** A dollar sign would begin a variable. */
function escapeVariables(value: unknown): unknown {
  if (typeof value === 'string') return value.replaceAll('$', '$$$$');
  if (Array.isArray(value)) return value.map(escapeVariables);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, escapeVariables(part)]));
}
