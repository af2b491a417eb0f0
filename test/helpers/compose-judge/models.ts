// biome-ignore-all lint/suspicious/noExplicitAny: two models of different shapes are looked into
import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parseBytes, parseDuration } from '../../../src/cli/base/output/units.js';
import { objectName } from '../../../src/compose/names.js';
import { type Project, resolveProjectPath } from '../../../src/compose/project.js';
import { isRemoteContext } from '../../../src/compose/schema-build.js';
import { splitWords } from '../../../src/model/shell-words.js';

// Compares Shoal's model of a project with the output of `docker compose config`. Everything is compared, except as the three parts below say:
// `inComposeForm` only rewrites, `normalised` applies to both sides, and `withoutKnownDifferences` has what really differs.

/** One line for each value that differs. */
export function differencesOf(project: Project, ofCompose: any, stack: string): string[] {
  const ours = inComposeForm(project, stack);
  withoutKnownDifferences(ours, ofCompose);
  return compare(normalised(ours, []), normalised(ofCompose, []), []);
}

function compare(ours: any, theirs: any, keys: string[]): string[] {
  if (isDeepStrictEqual(ours, theirs)) return [];
  if (![ours, theirs].every((one) => typeof one === 'object' && one !== null && !Array.isArray(one)))
    return [`${keys.join('.')}: Shoal ${JSON.stringify(ours)}, Compose ${JSON.stringify(theirs)}`];
  return Object.keys({ ...ours, ...theirs }).flatMap((key) => compare(ours[key], theirs[key], [...keys, key]));
}

/** With objects for maps. */
export function plainModel(value: any): any {
  if (value instanceof Map) return Object.fromEntries([...value].map(([key, one]) => [key, plainModel(one) ?? null]));
  if (Array.isArray(value)) return value.map(plainModel);
  return typeof value === 'object' && value !== null
    ? plainModel(new Map(Object.entries(value).filter(([, one]) => one !== undefined)))
    : value;
}

const pairsOf = (written: any) =>
  Array.isArray(written)
    ? Object.fromEntries(written.map((line) => [line.split('=', 1)[0], /=(.*)/s.exec(line)?.[1] ?? null]))
    : written;

/** Shoal's model in Compose's words, with the defaults that Shoal applies when it converts it. */
function inComposeForm(project: Project, stack: string): any {
  const { services, networks, volumes, secrets, configs } = project;
  const model = plainModel({ services, networks, volumes, secrets, configs });
  const absolute = (path: string) => resolveProjectPath(path, project);
  const hosts = (pairs?: string[][]) => pairs?.map((pair) => pair.join('='));
  for (const service of Object.values<any>(model.services)) {
    delete service.env_file; // its variables are in `environment`
    service.label_file = service.label_file?.map(absolute);
    service.extra_hosts = hosts(service.extra_hosts);
    service.ports = service.ports?.map((port: any) => ({
      mode: port.PublishMode,
      host_ip: port.HostIPs?.[0],
      target: port.TargetPort,
      published: port.PublishedPort,
      protocol: port.Protocol,
    }));
    for (const mount of service.volumes ?? []) {
      if (mount.type === 'bind') mount.source = absolute(mount.source);
      delete mount.wasRelative; // Shoal's own note, which it never prints
    }
    if (!service.network_mode && Object.keys(service.networks ?? {}).length === 0) service.networks = { default: null };
    if (service.gpus === 'all') service.gpus = [{ count: 'all' }];
    for (const hook of [...(service.post_start ?? []), ...(service.pre_stop ?? [])]) {
      if (typeof hook.command === 'string') hook.command = splitWords(hook.command);
      hook.environment = pairsOf(hook.environment);
    }
    for (const hook of service.pre_start ?? []) hook.image ??= service.image;
    const { build } = service;
    if (build === undefined) continue;
    if (!isRemoteContext(build.context ?? '')) build.context = absolute(build.context ?? '.');
    if (!build.dockerfile_inline) build.dockerfile ||= 'Dockerfile';
    build.extra_hosts = hosts(build.extra_hosts);
    const args = Object.entries(build.args ?? {}).map(([name, value]) => [name, value ?? project.environment[name]]);
    build.args = Object.fromEntries(args.filter(([, value]) => value !== undefined));
  }
  model.networks.default ??= {};
  for (const section of ['networks', 'volumes', 'secrets', 'configs']) {
    for (const [key, declared] of Object.entries<any>(model[section])) {
      declared.name = objectName(stack, key, declared);
      declared.file &&= absolute(declared.file);
    }
  }
  return model;
}

function isSamePort(a: any, b: any): boolean {
  const placeOf = ({ mode: _, ...port }: any) => normalised(port, ['services', 'any', 'ports', '0']);
  return isDeepStrictEqual(placeOf(a), placeOf(b));
}

/** Where the models differ on purpose. */
function withoutKnownDifferences(ours: any, theirs: any): void {
  theirs.networks = { default: { name: `${theirs.name}_default` }, ...theirs.networks }; // also where nothing uses it
  delete theirs.name; // the stack's name comes from the command line
  delete theirs.models; // refused where a service uses one
  for (const [name, their] of Object.entries<any>(theirs.services ?? {})) {
    const our = ours.services[name] ?? {};
    for (const service of [our, their]) {
      // These say nothing about containers, or are accepted with a note.
      for (const key of ['attach', 'develop', 'expose']) delete service[key];
      for (const key of ['cache_to', 'provenance', 'sbom']) delete service.build?.[key];
      for (const secret of service.build?.secrets ?? []) delete secret.mode; // the Dockerfile decides
      for (const port of service.ports ?? []) for (const key of ['name', 'app_protocol']) delete port[key];
      for (const mount of service.volumes ?? []) {
        delete mount.consistency; // for macOS
        for (const type of ['bind', 'volume', 'tmpfs', 'image']) if (type !== mount.type) delete mount[type];
      }
    }
    // Compose derives an order from links and shared namespaces. Shoal orders the latter when it converts them; a link is only a name.
    const shared = [their.network_mode, their.ipc, their.pid].map((mode) => /^service:(.*)/.exec(mode)?.[1]);
    const linked = [...(their.links ?? []), ...(their.volumes_from ?? [])].map((link) => link.split(':')[0]);
    for (const other of [...shared, ...linked]) if (!our.depends_on?.[other]) delete their.depends_on?.[other];
    // An engine takes one port of a range for each container; a service has the first one, and in the short syntax the others too.
    for (const port of their.ports ?? []) {
      const [first = 0, last = 0] = String(port.published).split('-').map(Number);
      if (last === 0) continue;
      port.published = first;
      const isFurther = ({ published, target }: any) =>
        target === port.target && published > first && published <= last;
      our.ports = our.ports.filter((one: any) => !isFurther(one));
    }
    // Compose takes 80 and "80" for different ports, and then has one port in both modes, in either order. Shoal has the later entry, as the specification says.
    for (const port of our.ports ?? []) {
      const twins = (their.ports ?? []).filter((one: any) => isSamePort(one, port));
      if (new Set(twins.map(({ mode }: any) => mode)).size > 1) for (const twin of twins) twin.mode = port.mode;
    }
    // Shoal has one word for each condition, and drops what stands for no value.
    const policy = their.deploy?.restart_policy ?? {};
    policy.condition = policy.condition?.replace(/^no$/, 'none').replace(/always|unless-stopped/, 'any');
    delete their.environment?.[''];
    if (Number(their.mem_swappiness) === -1) delete their.mem_swappiness;
    // The bridge of one machine becomes the network of the stack.
    if (their.network_mode === 'bridge') their.network_mode = 'default';
    // Compose 5 prints no pull_refresh_after, which Shoal makes a part of the policy.
    if (their.pull_policy === 'refresh' && /^(?:missing|every_)/.test(our.pull_policy))
      their.pull_policy = our.pull_policy;
    // The engine's API has only a switch for all stages.
    if (their.build?.no_cache_filter) Object.assign(their.build, { no_cache: true, no_cache_filter: undefined });
    // Nodes get the content of a seccomp profile, not its path.
    for (const service of [our, their])
      service.security_opt = service.security_opt?.map((one: string) =>
        one.replace(/^seccomp[:=].*[{/.].*/s, 'seccomp'),
      );
  }
}

const scalarRules: readonly (readonly [RegExp, (value: any) => unknown])[] = [
  [
    /(?:interval|timeout|period|delay|monitor|window)$/,
    (text) => (/\d[a-zµ]+$/.test(text) ? parseDuration(text) : text),
  ],
  // Compose keeps these in 32 bits.
  [/(?:cpus|max_failure_ratio)$/, (number) => Math.fround(Number(number))],
  [/(?:memory|mem_limit|mem_reservation|shm_size|size)$/, (bytes) => Math.max(0, Number(bytes))],
  [/(?:memswap_limit|rate)$/i, (size) => (String(size) === '-1' ? -1 : parseBytes(String(size)))],
  [/(?:secrets|configs)\.\d+\.mode$/, (mode) => (typeof mode === 'string' ? Number.parseInt(mode, 8) : mode)],
  [/volumes\.\d+\.(?:source|target)$/, (path) => posix.join(path, '.')],
  [/ports\.\d+\.published$/, Number],
  [/ports\.\d+\.protocol$/, (protocol) => protocol.toLowerCase().replace('tcp', '')],
  [/ports\.\d+\.mode$/, (mode) => mode.replace('ingress', '')],
  [/ports\.\d+\.host_ip$/, (address) => address.replace(/^0\.0\.0\.0$/, '')],
  [/\.count$/, (count) => (String(count) === '-1' || count === 'all' ? '' : count)],
  [/create_host_path$/, (creates) => (creates ? '' : 'no')],
  [/ulimits\.\w+$/, (limit) => ({ soft: String(limit), hard: String(limit) })],
  [/\.tmpfs\.\d+$/, (line) => line.split(':')[0]],
];

const deviceOf = (device: any) => {
  if (typeof device !== 'string')
    return [device.source, device.target || device.source, device.permissions || 'rwm'].join(':');
  const [source, second = source, third = 'rwm'] = device.split(':');
  return /^[rwm]+$/.test(second!) ? `${source}:${source}:${second}` : `${source}:${second}:${third}`;
};
const unique = (list: any[], keyOf: (entry: any) => unknown) => [
  ...new Map(list.map((one) => [keyOf(one), one])).values(),
];
const withTarget = (folder: string) => (files: any[]) =>
  unique(
    files.map((file) => ({ ...file, target: posix.resolve(folder, file.target || file.source) })),
    ({ target }) => target,
  );

/** Different ways to write the same. Where Compose keeps two entries for one place, its containers have the later one. */
const structureRules: readonly (readonly [RegExp, (value: any) => unknown])[] = [
  [/^services\.[^.]+\.(?:build\.)?secrets$/, withTarget('/run/secrets')],
  [/^services\.[^.]+\.configs$/, withTarget('/')],
  [/^services\.[^.]+\.devices$/, (devices) => devices.map(deviceOf)],
  [/^services\.[^.]+\.tmpfs$/, (mounts) => mounts.map((mount: any) => mount.target ?? mount)],
  [/\.extra_hosts$/, (hosts) => [...new Set(hosts)].sort()],
  [/\.healthcheck$/, (check) => (check.disable ? { disable: true } : check)],
  [
    /\.blkio_config\.\w+\.\d+$/,
    (limit) => Object.fromEntries(Object.entries(limit).map(([key, one]) => [key.toLowerCase(), one])),
  ],
];

/** Mappings in which every entry counts, however empty. */
const exactMappings = /\.(?:environment|labels|annotations|sysctls|args|options|driver_opts|storage_opt)$/;
/** Values for which empty, false or zero is not the same as nothing. */
const emptyCounts =
  /\.(?:command|entrypoint|replicas|scale|parallelism|retries|max_attempts|init|stop_grace_period|\d+)$|^\w+\.[^.]+$|\.networks\.[^.]+$/;

/** Scalars become texts; extensions and empty values are left out. */
function normalised(written: any, keys: readonly string[]): any {
  const path = keys.map((key) => key.replaceAll('.', '_')).join('.');
  if (written === undefined || written === null) return /\.networks\.[^.]+$/.test(path) ? {} : undefined;
  if (keys.length > 2 && exactMappings.test(path)) {
    const entries = Object.entries(pairsOf(written)).map(([key, one]) => [
      key,
      one === null && path.endsWith('.environment') ? null : String(one ?? ''),
    ]);
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }
  const isScalar = typeof written !== 'object';
  const rule =
    keys.length > 2 ? (isScalar ? scalarRules : structureRules).find(([pattern]) => pattern.test(path)) : undefined;
  let value = rule === undefined ? written : rule[1](written);
  if (Array.isArray(value)) {
    value = value.map((one, at) => normalised(one, [...keys, String(at)]));
    if (path.endsWith('.ports'))
      value = unique(value, ({ mode: _, ...port }) => JSON.stringify(Object.entries(port).sort()));
  } else if (typeof value === 'object') {
    const entries = Object.entries(value)
      .filter(([key]) => !key.startsWith('x-') || path === 'services')
      .map(([key, one]) => [key, isScalar ? one : normalised(one, [...keys, key])]);
    value = Object.fromEntries(entries.filter(([, one]) => one !== undefined));
  }
  const isEmpty =
    typeof value === 'object' ? Object.keys(value).length === 0 : !value || (value === '0' && path.includes('.cpu'));
  if (isEmpty && !emptyCounts.test(path)) return undefined;
  return typeof value === 'object' ? value : String(value);
}
