import { composeJob, composeService, type WrittenJob, type WrittenService } from './schema-service.js';
import {
  anything,
  array,
  boolean,
  type Infer,
  isMapping,
  keyValues,
  mapping,
  object,
  optional,
  shortOrLong,
  string,
  stringOrList,
  transform,
  type Validator,
} from './validators.js';

// The schema of a compose file, except services.

const external = shortOrLong(boolean as Validator<boolean | { name?: string | undefined }>, object({ name: string }));

const network = object({
  name: string,
  driver: string,
  driver_opts: keyValues(),
  ipam: object({
    driver: string,
    config: array(object({ subnet: string, ip_range: string, gateway: string, aux_addresses: mapping(string) })),
    options: keyValues(),
  }),
  external,
  internal: boolean,
  enable_ipv4: boolean,
  enable_ipv6: boolean,
  attachable: boolean,
  labels: keyValues(),
});
export type ComposeNetwork = Infer<typeof network>;

const volume = object({
  name: string,
  driver: string,
  driver_opts: keyValues(),
  external,
  labels: keyValues(),
});
export type ComposeVolume = Infer<typeof volume>;

const storedFile = object({
  name: string,
  file: string,
  content: string,
  environment: string,
  external,
  labels: keyValues(),
  driver: string,
  driver_opts: keyValues(),
  template_driver: string,
});
export type ComposeFileObject = Infer<typeof storedFile>;

/** What a file declares, or several that are merged. */
export interface Model {
  services: Map<string, WrittenService>;
  jobs: Map<string, WrittenJob>;
  networks: Map<string, ComposeNetwork>;
  volumes: Map<string, ComposeVolume>;
  secrets: Map<string, ComposeFileObject>;
  configs: Map<string, ComposeFileObject>;
}

/** `external: {name: …}` is an older way to write `name`. */
const named = <T extends Pick<ComposeVolume, 'name' | 'external'>>(read: Validator<T>): Validator<Map<string, T>> =>
  mapping((value, fieldPath) => {
    const declared = optional(read)(value, fieldPath) ?? ({} as T);
    if (typeof declared.external !== 'object') return declared;
    const { name } = declared.external;
    return { ...declared, external: true, ...(name && { name }) };
  });

export interface Include {
  path: string[];
  project_directory?: string | undefined;
  env_file?: string[] | undefined;
}
const include: Validator<Include> = shortOrLong(
  transform(string, (path): Include => ({ path: [path] })),
  object(
    { path: stringOrList, project_directory: string, env_file: stringOrList },
    { required: ['path'] },
  ) as Validator<Include>,
);

/** The sections whose entries run containers, with the schema of an entry. */
export const workloads = { services: composeService, jobs: composeJob };
export type WorkloadSection = keyof typeof workloads;
export const workloadSections = Object.keys(workloads) as WorkloadSection[];

/** Extensions may stand among the services, where they are not one themselves. */
const withoutExtensions =
  <T>(entry: Validator<T>): Validator<Map<string, T>> =>
  (value, fieldPath) => {
    const read = mapping((service, at) => entry(service ?? {}, at));
    if (!isMapping(value)) return read(value, fieldPath);
    const isExtension = ([name, service]: [string, unknown]) =>
      name.startsWith('x-') && !['image', 'build', 'extends'].some((key) => key in Object(service));
    return read(Object.fromEntries(Object.entries(value).filter((one) => !isExtension(one))), fieldPath);
  };

export const composeFile = object({
  version: anything,
  name: string,
  include: array(include),
  services: withoutExtensions(composeService),
  jobs: withoutExtensions(composeJob),
  networks: named(network),
  volumes: named(volume),
  secrets: named(storedFile),
  configs: named(storedFile),
  models: anything, // refused where a service uses one
});

/** With the sections that the file lacks. */
export function modelOf(read: ReturnType<typeof composeFile>): Model {
  const {
    services = new Map(),
    jobs = new Map(),
    networks = new Map(),
    volumes = new Map(),
    secrets = new Map(),
    configs = new Map(),
  } = read;
  return { services, jobs, networks, volumes, secrets, configs };
}
