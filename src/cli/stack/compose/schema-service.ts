import { labelledComposeKeys } from '../../../model/service/container-options/compose-labels.js';
import { splitWords } from '../../../model/shell-words.js';
import { build, hosts, ignoredField, resourceLimit } from './schema-build.js';
import { bytes, deploy, duration, healthcheck } from './schema-deploy.js';
import { mounts, ports, tmpfsMounts } from './short-syntax.js';
import { serviceReplacements, silentKeys } from './unsupported.js';
import {
  anything,
  array,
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
} from './validators.js';

// The schema of a service: compose file version 3, and the parts of the Compose Specification that apply to a cluster.

const command: Validator<string[]> = shortOrLong(transform(string, splitWords), array(string));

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

const dependency: Validator<Dependency> = transform(
  object({ condition: string, restart: boolean, required: boolean }),
  ({ condition: name = 'service_started', restart = false, required = true }, fieldPath) => {
    const condition = conditions.find((one) => one === name);
    if (condition === undefined) throw invalid(fieldPath.child('condition'), `must be one of ${conditions.join(', ')}`);
    return { condition, required, restart };
  },
);

/** The short form. */
export const startedFirst: Dependency = { condition: 'service_started', required: true, restart: false };
const dependencies: Validator<Map<string, Dependency>> = (value, fieldPath) => {
  if (!Array.isArray(value)) return mapping(dependency)(value, fieldPath);
  const names = array(string)(value, fieldPath);
  return new Map(names.map((name) => [name, { ...startedFirst }]));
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
      if (!['', 'raw'].includes(format)) throw invalid(fieldPath.child('format'), 'must be raw, or left out');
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

/** A container that runs to its end before the service's own starts. */
const preStartHook = object({
  command,
  image: string,
  user: stringOrNumber,
  privileged: boolean,
  working_dir: string,
  environment: nullableKeyValues(),
  per_replica: boolean,
});
export type ComposePreStartHook = Infer<typeof preStartHook>;

/** Keys whose values become labels; those are validated when the service is converted. */
const labelledKeys = [...labelledComposeKeys, 'cpu_count', 'cpu_percent'];

export const serviceFields = {
  ...Object.fromEntries(silentKeys.map((key) => [key, anything])),
  ...Object.fromEntries(labelledKeys.map((key) => [key, plainValue])),
  build,
  cgroupns_mode: string,
  cap_add: array(string),
  cap_drop: array(string),
  command,
  configs: array(fileReference),
  container_name: string,
  cpus: stringOrNumber,
  credential_spec: object({ config: string, file: string, registry: string }),
  depends_on: dependencies,
  deploy,
  dns: stringOrList,
  dns_opt: stringOrList,
  dns_search: stringOrList,
  entrypoint: command,
  env_file: (value: unknown, fieldPath: FieldPath): EnvFile[] =>
    Array.isArray(value) ? array(envFile)(value, fieldPath) : [envFile(value, fieldPath)],
  environment: nullableKeyValues(),
  extends: extended,
  external_links: array(string),
  extra_hosts: hosts,
  group_add: array(stringOrNumber),
  healthcheck,
  hostname: string,
  image: string,
  init: boolean,
  isolation: string,
  label_file: stringOrList,
  labels: keyValues(),
  links: array(string),
  logging: object({ driver: string, options: keyValues() }),
  mem_limit: bytes,
  mem_reservation: bytes,
  network_mode: networkMode,
  networks: attachments,
  oom_score_adj: integer,
  pids_limit: integer,
  platform: string,
  ports,
  pre_start: array(preStartHook),
  profiles: array(string),
  pull_policy: string,
  read_only: boolean,
  restart,
  scale: integer,
  secrets: array(fileReference),
  security_opt: array(string),
  shm_size: bytes,
  stdin_open: boolean,
  stop_grace_period: duration,
  stop_signal: string,
  sysctls: keyValues(),
  tmpfs: tmpfsMounts,
  tty: boolean,
  ulimits: mapping(resourceLimit),
  user: stringOrNumber,
  volume_driver: string,
  volumes: mounts,
  volumes_from: array(string),
  working_dir: string,
};

export const composeService = object(serviceFields, { replacements: serviceReplacements });
export type ComposeService = Infer<typeof composeService>;
