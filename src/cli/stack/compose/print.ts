import { isDeepStrictEqual } from 'node:util';
import { Document, Scalar, visit } from 'yaml';
import type { PortConfig } from '../../base/client/api-types.js';
import { formatDuration } from '../../base/output/units.js';
import type { Project } from './project.js';
import { resolveProjectPath } from './project.js';
import { resolveScalar, TypedScalar } from './scalars.js';
import { startedFirst } from './schema-service.js';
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
/** Keys that are printed even when zero or false. */
const keptWhenEmpty: ReadonlySet<string> = new Set(
  'replicas parallelism retries max_attempts init stop_grace_period required'.split(' '),
);

/** The project as YAML. */
export function printProject(project: Project): string {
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
    Scalar: (_, node) => {
      if (typeof node.value === 'string' && isAmbiguous(node.value)) node.type = Scalar.QUOTE_DOUBLE;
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

type Service = Project['services'] extends Map<string, infer S> ? S : never;

function toComposeService(service: Service, project: Project): unknown {
  const {
    ports,
    volumes,
    tmpfs,
    extra_hosts: hosts,
    env_file: files,
    ulimits,
    depends_on: dependencies,
    ...rest
  } = service;
  return toComposeValue('service', {
    ...rest,
    ...(ports && { ports: (project.documents.length > 1 ? byPublished(ports) : ports).map(toComposePort) }),
    ...(hosts && { extra_hosts: hosts.map(([host, address]) => `${host}:${address}`) }),
    ...(files && {
      env_file: files.map(({ path, isRequired, isRaw }) =>
        isRequired && !isRaw
          ? path
          : { path, ...(!isRequired && { required: false }), ...(isRaw && { format: 'raw' }) },
      ),
    }),
    ...(dependencies && {
      depends_on: [...dependencies.values()].every((one) => isDeepStrictEqual(one, startedFirst))
        ? [...dependencies.keys()]
        : dependencies,
    }),
    ...(ulimits && {
      ulimits: new Map([...ulimits].map(([name, limit]) => [name, limit.soft === limit.hard ? limit.soft : limit])),
    }),
    ...(volumes && {
      volumes: volumes.map((mount) =>
        mount.type === 'bind' ? { ...mount, source: resolveProjectPath(mount.source ?? '', project.directory) } : mount,
      ),
    }),
    ...(tmpfs && {
      tmpfs: tmpfs.map(({ target, read_only: isReadOnly, tmpfs: { size, mode } = {} }) => {
        const options = [isReadOnly && 'ro', size && `size=${size}`, mode && `mode=${mode.toString(8)}`].filter(
          Boolean,
        );
        return options.length === 0 ? target : `${target}:${options.join(',')}`;
      }),
    }),
  });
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

function toComposeSection(objects: ReadonlyMap<string, object>, { directory }: Project): Record<string, unknown> {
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
        ...(file && { file: resolveProjectPath(file, directory) }),
      }),
    ];
  });
  return Object.fromEntries(forms);
}

/** Converts a value to its YAML form and leaves out empty fields. */
function toComposeValue(key: string, value: unknown): unknown {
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
  const entries = Object.entries(value)
    .filter(([name, part]) => (keptWhenEmpty.has(name) ? part !== undefined : name.startsWith('x-') || !isEmpty(part)))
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
