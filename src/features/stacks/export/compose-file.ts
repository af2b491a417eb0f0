import { ownerKey } from '../../../compose/names.js';
import { exactFieldValue } from '../../../model/encoding/int64.js';
import { normaliseImageName } from '../../../model/service/image-name.js';
import { imageLabel, stackLabel } from '../../../model/service/stack-label.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import type {
  ContainerSpec,
  HealthConfig,
  Mount,
  Network,
  Privileges,
  Service,
  ServiceSpec,
} from '../../../model/types.js';
import { projectPathOf } from '../../../model/volume/project-mounts.js';
import type { View } from '../../../store/view.js';
import { describeDeploy } from './compose-deploy.js';
import { composeText, durationText, type Fields, pairs, withoutEmpty } from './compose-text.js';

// What a stack consists of now, as a compose file that deploys the same again. Options that compose files have keys for but services do not are in the
// labels that stand for them, and work as such.

const nodeNetworks: ReadonlySet<string> = new Set(['host', 'none', 'bridge']);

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
  const described = services.map(
    (one) => [serviceKey(stack, one.Spec!), describe(view, stack, one, sections)] as const,
  );
  const file = {
    services: Object.fromEntries(described.sort(([a], [b]) => (a < b ? -1 : 1))),
    ...Object.fromEntries(Object.entries(sections).map(([name, objects]) => [name, withOwnNames(stack, objects)])),
  };
  return composeText(file);
}

/** Under another stack's name, the file must create volumes and networks of its own. So it has only the names that a key does not give. */
function withOwnNames(stack: string, section: ReadonlyMap<string, Fields>): Map<string, unknown> {
  return new Map(
    Array.from(section, ([key, { name, ...fields }]) => {
      const own = name === `${stack}_${key}` ? {} : { name, [ownerKey]: stack };
      return [key, withoutEmpty({ ...(fields.external ? { name } : own), ...fields }) ?? {}];
    }),
  );
}

/** The name within the compose file. */
function keyOf(stack: string, name: string): string {
  return name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
}

/** A key that is no part of the service's name, as one with a dot, is among its aliases. */
function serviceKey(stack: string, { Name, TaskTemplate }: ServiceSpec): string {
  const aliases = (TaskTemplate?.Networks ?? []).flatMap(({ Aliases }) => Aliases);
  return aliases.find((alias) => stackServiceName(stack, alias) === Name) ?? keyOf(stack, Name);
}

/** Adds an object to its section, and returns its key: `data` and `shop_data` need different ones. */
function declare(section: Map<string, Fields>, stack: string, fields: Fields & { name: string }): string {
  let key = keyOf(stack, fields.name);
  while (section.has(key) && section.get(key)!.name !== fields.name) key += '_';
  section.set(key, fields);
  return key;
}

/** As the file named it, without the digest that it was pinned to, unless the service has got another image since. */
function imageOf(labels: ServiceSpec['Labels'], { Image }: ContainerSpec): string {
  const written = labels[imageLabel];
  const isCurrent =
    written && [written, normaliseImageName(written)].some((name) => `${Image}@`.startsWith(`${name}@`));
  return isCurrent ? written : Image;
}

function describe(view: View, stack: string, { Spec: spec }: Service, sections: Sections): Fields {
  const { TaskTemplate: template, Labels: labels, EndpointSpec: endpoint } = spec!;
  const container = template?.ContainerSpec;
  if (!template || !container) return {};
  const [platform, ...others] = template.Placement?.Platforms ?? [];
  const { File: file, Registry: registry } = container.Privileges?.CredentialSpec ?? {};
  return {
    image: imageOf(labels, container),
    platform: others.length === 0 && platform ? [platform.OS, platform.Architecture].filter(Boolean).join('/') : '',
    credential_spec: { file, registry },
    volume_driver: container.Mounts.find(({ Source, VolumeOptions }) => Source === '' && VolumeOptions?.DriverConfig)
      ?.VolumeOptions?.DriverConfig?.Name,
    ...describeContainer(container),
    environment: container.Env,
    labels: pairs(container.Labels, stackLabel),
    healthcheck: describeHealth(container.Healthcheck),
    security_opt: describePrivileges(container.Privileges),
    volumes: container.Mounts.map((mount) => describeMount(stack, mount, labels, sections)),
    ...describeFiles(stack, container, sections),
    ...describeNetworks(view, stack, spec!, sections),
    logging: { driver: template.LogDriver?.Name, options: pairs(template.LogDriver?.Options) },
    ports: endpoint?.Ports.map((port) => ({
      target: port.TargetPort,
      published: port.PublishedPort || undefined,
      protocol: port.Protocol,
      mode: port.PublishMode,
    })),
    deploy: describeDeploy(spec!),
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
    stop_grace_period: container.StopGracePeriod === 0 ? '0s' : durationText(container.StopGracePeriod),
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
    sysctls: pairs(container.Sysctls),
    cap_add: container.CapabilityAdd,
    cap_drop: container.CapabilityDrop,
    ulimits: Object.fromEntries(
      container.Ulimits.map((one) => [
        one.Name,
        { soft: exactFieldValue(one, 'Soft', one.Soft), hard: exactFieldValue(one, 'Hard', one.Hard) },
      ]),
    ),
    oom_score_adj: container.OomScoreAdj || undefined,
  };
}

function describeHealth(health: HealthConfig | null): Fields | undefined {
  if (health === null) return undefined;
  return {
    test: health.Test,
    interval: durationText(health.Interval),
    timeout: durationText(health.Timeout),
    start_period: durationText(health.StartPeriod),
    start_interval: durationText(health.StartInterval),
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

function describeMount(
  stack: string,
  mount: Mount,
  serviceLabels: ServiceSpec['Labels'],
  { volumes }: Sections,
): Fields {
  const { Type: type, Source: source, VolumeOptions: options, BindOptions: bind, TmpfsOptions: tmpfs } = mount;
  const isNamed = type === 'volume' && source !== '';
  const { Name: driver, Options } = options?.DriverConfig ?? {};
  const labels = pairs(options?.Labels, stackLabel);
  const declared =
    options?.Labels[stackLabel] === stack ? { driver, driver_opts: pairs(Options), labels } : { external: true };
  return {
    type,
    source: isNamed ? declare(volumes, stack, { name: source, ...declared }) : source,
    [ownerKey]: !mount.ReadOnly && projectPathOf(serviceLabels, mount.Target) ? stack : '',
    target: mount.Target,
    read_only: mount.ReadOnly || undefined,
    consistency: mount.Consistency === 'default' ? '' : mount.Consistency,
    volume: { nocopy: options?.NoCopy || undefined, subpath: options?.Subpath, labels: isNamed ? undefined : labels },
    image: { subpath: mount.ImageOptions?.Subpath },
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
    const source = declare(section, stack, { name, external: true });
    return { source, target: file?.Name, uid: file?.UID, gid: file?.GID, mode: file?.Mode };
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
  // `network_mode: bridge` would be the stack's default network.
  if (nodeNetwork?.Target === 'bridge')
    return { networks: [declare(networks, stack, { name: 'bridge', external: true })] };
  if (nodeNetwork !== undefined) return { network_mode: nodeNetwork.Target };
  const [, owner] = /^service:(.*)$/.exec(spec.Labels['shoal.network-mode'] ?? '') ?? [];
  const shared = owner === undefined ? undefined : view.byName('Service', owner)?.Spec;
  if (shared) return { network_mode: `service:${serviceKey(stack, shared)}` };
  const service = serviceKey(stack, spec);
  const used = attachments.flatMap(({ Target, Aliases, DriverOpts }): [string, Fields][] => {
    const network = view.get('Network', Target);
    if (!network?.Spec) return [];
    const key = declare(networks, stack, describeNetwork(stack, network));
    // The key is added as the last alias; in another order the tasks would be replaced.
    const aliases = Aliases.at(-1) === service ? Aliases.slice(0, -1) : Aliases;
    const lacksName = spec.Labels[stackLabel] === stack && !Aliases.includes(service);
    return [[key, { aliases, ...(lacksName && { use_service_name_alias: false }), driver_opts: pairs(DriverOpts) }]];
  });
  const withOptions = used.map(([key, options]) => [key, withoutEmpty(options) ?? null] as const);
  const areBare = withOptions.every(([, options]) => options === null);
  return { networks: areBare ? withOptions.map(([key]) => key) : Object.fromEntries(withOptions) };
}

function describeNetwork(stack: string, { Spec }: Network): Fields & { name: string } {
  const { Name: name, Labels: labels, DriverConfiguration: driver, IPAMOptions: addresses } = Spec!;
  if (labels[stackLabel] !== stack) return { name, external: true };
  return {
    name,
    driver: driver?.Name,
    driver_opts: pairs(driver?.Options),
    internal: Spec!.Internal || undefined,
    attachable: Spec!.Attachable || undefined,
    enable_ipv6: Spec!.IPv6Enabled || undefined,
    ipam: {
      driver: addresses?.Driver?.Name,
      options: pairs(addresses?.Driver?.Options),
      config: addresses?.Configs.map(({ Subnet, Range, Gateway, AuxiliaryAddresses }) => ({
        subnet: Subnet,
        ip_range: Range,
        gateway: Gateway,
        aux_addresses: pairs(AuxiliaryAddresses),
      })),
    },
    labels: pairs(labels, stackLabel),
  };
}
