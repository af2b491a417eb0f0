import { labelledComposeKeys } from '../model/service/container-options/compose-labels.js';
import { command, splitCommand } from './command-words.js';
import { build, hosts, ignoredField } from './schema-build.js';
import { bytes, cpus, deploy, duration, healthcheck } from './schema-deploy.js';
import { mounts, ports, tmpfsMounts } from './short-syntax.js';
import { serviceReplacements, silentKeys } from './unsupported.js';
import {
  anything,
  array,
  bigInteger,
  boolean,
  type FieldPath,
  fileMode,
  type Infer,
  integer,
  invalid,
  keyValues,
  mapping,
  nullableKeyValues,
  object,
  optional,
  plainValue,
  shortOrLong,
  string,
  stringOrList,
  stringOrNumber,
  transform,
  type Validator,
  wordOf,
} from './validators.js';

// The schema of a service: compose file version 3, and the parts of the Compose Specification that apply to a cluster.

export interface ComposeFileReference {
  source: string;
  target?: string | undefined;
  uid?: string | undefined;
  gid?: string | undefined;
  mode?: number | undefined;
}
const fileReference = shortOrLong(
  transform(string, (source) => ({ source }) as ComposeFileReference),
  object(
    { source: string, target: string, uid: stringOrNumber, gid: stringOrNumber, mode: fileMode },
    { required: ['source'] },
  ) as Validator<ComposeFileReference>,
);

const attachment = optional(
  object({
    aliases: array(string),
    driver_opts: keyValues(),
    gw_priority: integer,
    interface_name: ignoredField('interface_name has no effect: the nodes name the interfaces of tasks'),
    ipv4_address: string,
    ipv6_address: string,
    link_local_ips: array(string),
    mac_address: string,
    priority: integer,
    use_service_name_alias: boolean,
  }),
);
export type ComposeNetworkAttachment = Infer<typeof attachment>;

const attachments: Validator<Map<string, ComposeNetworkAttachment>> = (value, fieldPath) =>
  Array.isArray(value)
    ? new Map(array(string)(value, fieldPath).map((name): [string, ComposeNetworkAttachment] => [name, undefined]))
    : mapping(attachment)(value, fieldPath);

/** What a service waits for before it starts for the first time. */
export interface Dependency {
  condition: Condition;
  /** Whether the dependency must exist; otherwise it counts only where it is deployed. */
  required: boolean;
  restart: boolean;
}
const conditions = ['service_started', 'service_healthy', 'service_completed_successfully'] as const;
type Condition = (typeof conditions)[number];

const dependency = object({ condition: wordOf(conditions), restart: boolean, required: boolean }) as Validator<
  Partial<Dependency>
>;

/** The short form, and the defaults of the long one. */
export const startedFirst: Dependency = { condition: 'service_started', required: true, restart: false };
const dependencies: Validator<Map<string, Partial<Dependency>>> = (value, fieldPath) => {
  if (!Array.isArray(value)) return mapping(dependency)(value, fieldPath);
  const names = array(string)(value, fieldPath);
  return new Map(names.map((name) => [name, { condition: 'service_started', required: true }]));
};

export interface EnvFile {
  path: string;
  isRequired: boolean;
  /** Values are taken as they are written, with quotes and all. */
  isRaw: boolean;
}
const envFile: Validator<EnvFile> = shortOrLong(
  transform(string, (path) => ({ path, isRequired: true, isRaw: false })),
  transform(
    object({ path: string, required: boolean, format: string }, { required: ['path'] }),
    ({ path = '', required = true, format = '' }, fieldPath) => {
      if (!['', 'raw'].includes(format)) throw invalid(fieldPath.child('format'), 'must be raw, or omitted');
      return { path, isRequired: required, isRaw: format === 'raw' };
    },
  ),
);

/** `service:…` and `container:…` are resolved when the service is converted. */
const networkMode: Validator<string> = (value, fieldPath) => {
  const mode = string(value, fieldPath);
  if (['', 'default', 'host', 'none'].includes(mode)) return mode;
  if (/^(?:service|container):/.test(mode)) return mode;
  if (mode !== 'bridge') {
    const allowed = 'host, none, bridge, default or service:NAME';
    throw invalid(fieldPath, `must be ${allowed}, not ${mode}; use networks for others`);
  }
  fieldPath.diagnostics.note('network_mode: bridge becomes the default network of the stack, on all nodes', fieldPath);
  return 'default';
};

/** `no` may be written without quotes: YAML 1.1 reads it as false. */
const restart: Validator<string> = (value, fieldPath) => (value === false ? 'no' : string(value, fieldPath));

const extended = shortOrLong(
  transform(string, (service): { service: string; file?: string | undefined } => ({ service })),
  object({ service: string, file: string }, { required: ['service'] }) as Validator<{
    service: string;
    file?: string | undefined;
  }>,
);

/** A later file may set one of the two; the conversion asks for both. */
const resourceLimit = shortOrLong(
  transform(bigInteger, (both) => ({ soft: both, hard: both })),
  object({ soft: bigInteger, hard: bigInteger }) as Validator<{ soft: bigint; hard: bigint }>,
);

/** Hooks stay as they are written, where their label means the same by that. */
const hooks: Validator<unknown[]> = array((value, fieldPath) => {
  const hook = plainValue(value, fieldPath);
  if (typeof hook !== 'object' || hook === null) return hook;
  const { command: line, privileged } = hook as Record<string, unknown>;
  const isSplit = typeof line === 'string' && /[\\;&|<>`(]|[^\S \t\n]/.test(line);
  return {
    ...hook,
    ...(isSplit && { command: transform(string, splitCommand)(line, fieldPath.child('command')) }),
    ...(typeof privileged === 'string' && { privileged: boolean(privileged, fieldPath.child('privileged')) }),
  };
});

/** Keys whose values become labels; those are validated when the service is converted. */
const labelledKeys = [...labelledComposeKeys, 'cpu_count', 'cpu_percent'].filter(
  (key) => key !== 'post_start' && key !== 'pre_stop',
);

/** What services, jobs and steps of `pre_start` have. */
export const containerFields = {
  ...Object.fromEntries(labelledKeys.map((key) => [key, plainValue])),
  annotations: transform(keyValues(), (pairs) => Object.fromEntries(pairs)),
  cgroupns_mode: string,
  cap_add: array(string),
  cap_drop: array(string),
  command,
  configs: array(fileReference),
  cpus,
  credential_spec: object({ config: string, file: string, registry: string }),
  dns: transform(stringOrList, (servers) => servers.filter((server) => server !== '')),
  dns_opt: stringOrList,
  dns_search: stringOrList,
  entrypoint: command,
  env_file: (value: unknown, fieldPath: FieldPath): EnvFile[] =>
    Array.isArray(value) ? array(envFile)(value, fieldPath) : [envFile(value, fieldPath)],
  // An empty entry is what `${DEBUG:+DEBUG=1}` leaves.
  environment: transform(
    nullableKeyValues(),
    (variables) => new Map([...variables].filter(([key, value]) => key !== '' || value !== null)),
  ),
  extra_hosts: hosts,
  group_add: array(stringOrNumber),
  hostname: string,
  image: string,
  init: boolean,
  isolation: string,
  label_file: stringOrList,
  labels: keyValues(),
  logging: object({ driver: string, options: keyValues() }),
  mem_limit: bytes,
  mem_reservation: bytes,
  mem_swappiness: transform(integer, (percent) => (percent === -1 ? undefined : percent)), // -1: that of the host
  network_mode: networkMode,
  networks: attachments,
  oom_kill_disable: boolean,
  oom_score_adj: integer,
  pids_limit: integer,
  platform: string,
  privileged: boolean,
  pull_policy: string,
  pull_refresh_after: duration,
  read_only: boolean,
  secrets: array(fileReference),
  security_opt: array(string),
  shm_size: bytes,
  stop_grace_period: duration,
  stop_signal: string,
  sysctls: keyValues(),
  tmpfs: tmpfsMounts,
  ulimits: mapping(resourceLimit),
  user: stringOrNumber,
  volume_driver: string,
  volumes: mounts,
  volumes_from: array(string),
  working_dir: string,
};

/** What services and jobs have. */
const workloadFields = {
  build,
  depends_on: dependencies,
  expose: plainValue,
  extends: extended,
  healthcheck,
  ports,
  profiles: array(string),
  stdin_open: boolean,
  tty: boolean,
};

/** A container that runs to its end before the service's own starts. */
const preStartHook = object({ ...containerFields, per_replica: boolean }, { replacements: serviceReplacements });
export type ComposePreStartHook = Infer<typeof preStartHook>;

export const serviceFields = {
  ...containerFields,
  ...workloadFields,
  ...Object.fromEntries(silentKeys.map((key) => [key, anything])),
  container_name: string,
  deploy,
  external_links: array(string),
  links: array(string),
  post_start: shortOrLong(plainValue, hooks),
  pre_start: array(preStartHook),
  pre_stop: shortOrLong(plainValue, hooks),
  restart,
  scale: integer,
};

const longSchedule = object(
  { cron: string, timezone: string, concurrency: wordOf(['forbid', 'queue']), missed_fires: wordOf(['one', 'skip']) },
  { required: ['cron'] },
);
const schedule = shortOrLong(
  transform(string, (cron): Infer<typeof longSchedule> => ({ cron })),
  longSchedule,
);

export const composeJob = object(
  { ...containerFields, ...workloadFields, triggers: object({ manual: boolean, schedule: array(schedule) }) },
  { replacements: serviceReplacements },
);
/** A top-level job as one file has it. */
export type WrittenJob = Infer<typeof composeJob>;

export const composeService = object(serviceFields, { replacements: serviceReplacements });
/** A service as one file has it. */
export type WrittenService = Infer<typeof composeService>;
/** A service of all files, with its defaults. */
export type ComposeService = Omit<WrittenService, 'depends_on' | 'pull_refresh_after'> & {
  depends_on?: Map<string, Dependency> | undefined;
};
