import { isDeepStrictEqual } from 'node:util';
import { Document, isPair, Scalar, visit } from 'yaml';
import type { PortConfig } from '../model/api-types.js';
import { labelledComposeKeys } from '../model/service/container-options/compose-labels.js';
import { formatDuration } from '../model/units.js';
import { type Project, resolveBindSource, resolveProjectPath } from './project.js';
import { resolveScalar, TypedScalar } from './scalars.js';
import { withAbsoluteBuildPaths } from './schema-build.js';
import { type ComposeService, startedFirst } from './schema-service.js';
import type { ComposeMount } from './short-syntax.js';
import { InterpolatedText } from './validators.js';

// Prints a project as one compose file, in the key order and the formats of Docker's client.

/** The order of keys by section, as in Docker's output. Other keys follow alphabetically. */
const keyOrders: Readonly<Record<string, readonly string[]>> = Object.fromEntries(
  Object.entries({
    service:
      'build cap_add cap_drop cgroupns_mode cgroup_parent command configs container_name credential_spec depends_on deploy devices dns dns_search domainname entrypoint environment env_file expose external_links extra_hosts hostname healthcheck image init ipc isolation labels links logging mac_address network_mode networks pid ports privileged read_only restart secrets security_opt shm_size stdin_open stop_grace_period stop_signal sysctls tmpfs tty ulimits user userns_mode volumes working_dir',
    deploy: 'mode replicas labels update_config rollback_config resources restart_policy placement endpoint_mode',
    update_config: 'parallelism delay failure_action monitor max_failure_ratio order canaries',
    rollback_config: 'parallelism delay failure_action monitor max_failure_ratio order',
    resources: 'limits reservations',
    limits: 'cpus memory pids',
    reservations: 'cpus memory generic_resources',
    restart_policy: 'condition delay max_attempts window',
    placement: 'constraints preferences max_replicas_per_node',
    healthcheck: 'test timeout interval retries start_period start_interval disable',
    file: 'source target uid gid mode',
    mount: 'type source target read_only consistency bind volume tmpfs',
    declared: 'name driver driver_opts ipam file external internal attachable labels template_driver',
  }).map(([key, names]) => [key, names.split(' ')]),
);
const kinds: Readonly<Record<string, string>> = { configs: 'file', secrets: 'file', volumes: 'mount' };
const durations: ReadonlySet<string> = new Set(
  'delay monitor window interval timeout start_period start_interval stop_grace_period'.split(' '),
);
/** Keys that are printed even when zero, false or empty: left out they mean something else. */
const keptWhenEmpty: ReadonlySet<string> = new Set(
  'replicas scale parallelism canaries retries max_attempts delay init stop_grace_period required entrypoint create_host_path enable_ipv4 priority gw_priority use_service_name_alias soft hard'.split(
    ' ',
  ),
);

/** A value that becomes a label as it is written, with its order and its empty parts. */
class Verbatim {
  constructor(readonly value: unknown) {}
}

const isNested = (value: unknown) => typeof value === 'object' && value !== null && !isEmpty(value);

/**
 * The project as YAML that means the same wherever it is read. `isInterpolated`: its variables are replaced already, so that no dollar sign may begin
 * one again.
 */
export function printProject(project: Project, isInterpolated = true): string {
  const sections = {
    networks: toComposeSection(project.networks, project),
    volumes: toComposeSection(project.volumes, project),
    secrets: toComposeSection(project.secrets, project),
    configs: toComposeSection(project.configs, project),
  };
  const services = sorted(project.services).map(([name, service]) => [name, toComposeService(service, project)]);
  const composeFile = {
    version: project.version,
    services: Object.fromEntries(services),
    ...Object.fromEntries(Object.entries(sections).filter(([, section]) => Object.keys(section).length > 0)),
    ...(toComposeValue('x-', project.extensions) as object),
  };
  const document = new Document(composeFile, { aliasDuplicateObjects: false });
  visit(document, {
    Scalar: (role, node, [, , section]) => {
      if (typeof node.value !== 'string') return;
      if (isAmbiguous(node.value)) node.type = Scalar.QUOTE_DOUBLE;
      // The variables in keys and in the sections `x-…` are not replaced.
      const isExtension = isPair(section) && String(section.key).startsWith('x-');
      if (isInterpolated && role !== 'key' && !isExtension) node.value = node.value.replaceAll('$', '$$$$');
    },
  });
  return document.toString({ lineWidth: 0, singleQuote: true, nullStr: 'null' });
}

/** Whether a YAML parser could read the text as a number, a time or a YAML 1.1 boolean. */
function isAmbiguous(text: string): boolean {
  if (text === '' || /^(?:~|null|true|false|y|yes|n|no|on|off|<<)$/i.test(text)) return true;
  return (
    (/^[-+.\d]/.test(text) && typeof resolveScalar(text) !== 'string') ||
    /^[-+]?\d[\d_]*(?::[0-5]?\d)+(?:\.\d*)?$/.test(text)
  );
}

function toComposeService(service: ComposeService, project: Project): unknown {
  const {
    ports,
    volumes,
    tmpfs,
    extra_hosts: hosts,
    build,
    // What these say is in the other keys now, or in the choice of services.
    env_file: _,
    label_file: __,
    profiles: ___,
    ulimits,
    depends_on: dependencies,
    pre_start: steps,
    ...rest
  } = service;
  const verbatim = Object.entries(rest).filter(([key, value]) => labelledComposeKeys.includes(key) && isNested(value));
  return toComposeValue('service', {
    ...rest,
    ...(ports && { ports: (project.documents.length > 1 ? byPublished(ports) : ports).map(toComposePort) }),
    ...(hosts && { extra_hosts: hosts.map(([host, address]) => `${host}:${address}`) }),
    ...(steps?.length && { pre_start: new Verbatim(steps.map((step) => toComposeService(step, project))) }),
    ...(build && {
      build: withAbsoluteBuildPaths({ context: '.', ...build }, (path) => resolveProjectPath(path, project)),
    }),
    ...Object.fromEntries(verbatim.map(([key, value]) => [key, new Verbatim(value)])),
    ...(dependencies && {
      depends_on: [...dependencies.values()].every((one) => isDeepStrictEqual(one, startedFirst))
        ? [...dependencies.keys()]
        : Object.fromEntries(dependencies),
    }),
    ...(ulimits && {
      ulimits: new Map([...ulimits].map(([name, limit]) => [name, limit.soft === limit.hard ? limit.soft : limit])),
    }),
    ...(volumes && {
      volumes: volumes.map(({ wasRelative: _, ...mount }) =>
        mount.type === 'bind' ? { ...mount, source: resolveBindSource(mount.source ?? '', project) } : mount,
      ),
    }),
    ...(tmpfs && { tmpfs: tmpfs.map(formatTmpfs) }),
  });
}

/** A tmpfs in short syntax: `/run:ro,size=1024,exec`. */
export function formatTmpfs({ target = '', read_only: isReadOnly, tmpfs = {} }: ComposeMount): string {
  const { size, mode, options = [] } = tmpfs;
  const all = [
    ...(isReadOnly ? ['ro'] : []),
    ...(size === undefined ? [] : [`size=${size}`]),
    ...(mode === undefined ? [] : [`mode=${mode.toString(8)}`]),
    ...options,
  ];
  return all.length === 0 ? target : `${target}:${all.join(',')}`;
}

/** The order that Docker's client produces when it merges files. */
function byPublished(ports: readonly PortConfig[]): PortConfig[] {
  return [...ports].sort((a, b) => (a.PublishedPort ?? 0) - (b.PublishedPort ?? 0));
}

function toComposePort({
  PublishMode,
  TargetPort,
  PublishedPort,
  Protocol,
  HostIPs: [address] = [],
}: PortConfig): object {
  return { mode: PublishMode, target: TargetPort, published: PublishedPort, protocol: Protocol, host_ip: address };
}

function toComposeSection(objects: ReadonlyMap<string, object>, folders: Project): Record<string, unknown> {
  const forms = sorted(objects).map(([key, object]): [string, unknown] => {
    const { external, file, ...rest } = object as {
      external?: boolean | { name?: string };
      file?: string;
      name?: string;
    };
    const name = (typeof external === 'object' && external.name) || rest.name || (external ? key : undefined);
    return [
      key,
      toComposeValue('declared', {
        ...rest,
        name,
        ...(external && { external: true }),
        ...(file && { file: resolveProjectPath(file, folders) }),
      }),
    ];
  });
  return Object.fromEntries(forms);
}

/** Converts a value to its YAML form and leaves out empty fields. */
function toComposeValue(key: string, value: unknown): unknown {
  if (value instanceof Verbatim) return value.value;
  if (value instanceof InterpolatedText) return value.text;
  if (value instanceof TypedScalar) return value.value ?? value.text;
  if (typeof value === 'number' && durations.has(key)) return formatDuration(value);
  if (typeof value === 'number' && ['memory', 'shm_size', 'mem_limit', 'mem_reservation'].includes(key))
    return String(value);
  if (Array.isArray(value))
    return value.map((one) => toComposeValue(key.startsWith('x-') ? key : (kinds[key] ?? ''), one));
  if (value instanceof Map) {
    return Object.fromEntries(
      sorted(value).map(([name, one]) => [name, one === undefined ? null : toComposeValue('', one)]),
    );
  }
  if (typeof value !== 'object' || value === null) return value;
  // Extensions are printed unchanged.
  if (key.startsWith('x-')) {
    return Object.fromEntries(
      sorted(new Map(Object.entries(value))).map(([name, part]) => [name, toComposeValue('x-', part)]),
    );
  }
  const order = keyOrders[key] ?? [];
  const rank = (name: string) => (order.includes(name) ? order.indexOf(name) : order.length);
  const isKept = (name: string, part: unknown) => keptWhenEmpty.has(name) || (name === 'mode' && part === 0);
  const entries = Object.entries(value)
    .filter(([name, part]) => (isKept(name, part) ? part !== undefined : name.startsWith('x-') || !isEmpty(part)))
    .map(([name, part]): [string, unknown] => [name, toComposeValue(name, part)]);
  if (order.length > 0) entries.sort(([a], [b]) => rank(a) - rank(b) || (a < b ? -1 : 1));
  return Object.fromEntries(entries);
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return value instanceof Map ? value.size === 0 : !value;
}

/** In natural order: web2 before web10. */
function sorted<T>(map: ReadonlyMap<string, T>): [string, T][] {
  const order = new Intl.Collator('en', { numeric: true, caseFirst: 'upper' });
  return [...map].sort(([a], [b]) => order.compare(a, b));
}
