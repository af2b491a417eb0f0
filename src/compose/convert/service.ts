import type { PortConfig, ServiceSpec, TaskSpec, UpdateConfig } from '../../model/api-types.js';
import { messageOf } from '../../model/errors.js';
import { requiredPlatform } from '../../model/node/platforms.js';
import { canaryLabels } from '../../model/service/canary-labels.js';
import { dependsOnLabel, formatDependencies } from '../../model/service/depends-on.js';
import { externalLinksLabel } from '../../model/service/external-links.js';
import { moveHostIPsToLabels } from '../../model/service/port-syntax.js';
import { imageLabel } from '../../model/service/stack-label.js';
import { stackServiceName } from '../../model/service/stack-service-name.js';
import { parseCpus } from '../../model/units.js';
import { errorAt } from '../document.js';
import type { ComposeError } from '../errors.js';
import { builtImageName, stackLabels } from '../names.js';
import type { Project } from '../project.js';
import type { ComposeService } from '../schema-service.js';
import { convertContainer } from './container.js';
import { convertDependencies } from './dependencies.js';
import { convertExpose } from './expose.js';
import { convertMounts } from './mounts.js';
import { convertAttachments } from './networks.js';
import { convertOptions } from './options.js';
import { withAbsoluteDirectories } from './project-paths.js';
import { referencesOf } from './references.js';

type Deploy = NonNullable<ComposeService['deploy']>;
/** The error for a service; `keys` lead to its line. */
type Refuse = (what: string, ...keys: string[]) => ComposeError;

/**
 * Converts a service of the compose file to a ServiceSpec, without secrets and configs: they have no IDs until they are created.
 * Throws `ComposeError` that names the service.
 */
export function convertService(
  stack: string,
  project: Project,
  [name, service]: readonly [string, ComposeService],
): ServiceSpec {
  const image = imageNameOf(stack, project, name, service);
  checkResourceLimits(project, name, service);
  const becomesJob = referencesOf(project).awaited.has(name) && !service.deploy?.mode?.endsWith('-job');
  const deploy: Deploy = becomesJob ? withJobMode(service) : (service.deploy ?? {});
  const refuse: Refuse = (what, ...keys) =>
    errorAt(project.documents, ['services', name, ...keys], `service ${name}: ${what}`);
  const template: TaskSpec = {
    ContainerSpec: {
      ...convertContainer(service, refuse),
      Image: image,
      Labels: stackLabels(stack, service.labels),
      Env: convertEnvironment(service),
      Mounts: convertMounts(stack, project, name, service),
    },
    Resources: convertResources(service, refuse),
    Placement: {
      Constraints: deploy.placement?.constraints ?? [],
      Preferences: (deploy.placement?.preferences ?? []).map(({ spread = '' }) => ({
        Spread: { SpreadDescriptor: spread },
      })),
      MaxReplicas: deploy.placement?.max_replicas_per_node ?? 0,
      Platforms: convertPlatform(service),
    },
    Networks: convertAttachments(stack, project, name, service),
    ForceUpdate: 0,
  };
  const restart = convertRestartPolicy(deploy, becomesJob ? jobRestart(service.restart) : service.restart, refuse);
  if (restart !== undefined) template.RestartPolicy = restart;
  if (service.logging) {
    template.LogDriver = {
      Name: service.logging.driver ?? '',
      Options: Object.fromEntries(service.logging.options ?? []),
    };
  }
  const dependencies = convertDependencies(stack, project, name, service);
  const canaries = deploy.update_config?.canaries;
  const links = (service.external_links ?? []).filter((link) => link.includes(':'));
  const given = withAbsoluteDirectories(project, stackLabels(stack, deploy.labels));
  const labels = {
    ...(links.length > 0 && { [externalLinksLabel.name]: links.join(',') }),
    ...(canaries !== undefined && { [canaryLabels.replicas.name]: String(canaries) }),
    ...(dependencies.length > 0 && { [dependsOnLabel.name]: formatDependencies(dependencies) }),
    ...convertOptions(stack, project, name, service),
    ...convertExpose(service.expose, Object.keys({ ...template.ContainerSpec?.Labels, ...given })),
    ...given,
  };
  const published = convertPorts(service, labels, refuse);
  const spec: ServiceSpec = {
    Name: stackServiceName(stack, name),
    Labels: { ...published.labels, [imageLabel]: image },
    TaskTemplate: template,
    Mode: convertMode(deploy, service.scale, refuse),
    EndpointSpec: convertEndpoint(deploy, published.ports),
  };
  const update = convertUpdateConfig(deploy.update_config);
  if (update !== undefined) spec.UpdateConfig = update;
  const rollback = convertUpdateConfig(deploy.rollback_config);
  if (rollback !== undefined) spec.RollbackConfig = rollback;
  return spec;
}

/** The name of the image to run, which `build` makes where it is set. */
function imageNameOf(stack: string, project: Project, name: string, { image, build }: ComposeService): string {
  if (image) return image;
  if (build !== undefined) return builtImageName(stack, name);
  const keys = ['services', name, 'image'];
  throw errorAt(project.documents, keys, `invalid image reference for service ${name}: no image specified`);
}

/** Single files, and steps of `pre_start`, may have one of the two values. */
function checkResourceLimits({ documents }: Project, name: string, { ulimits = new Map() }: ComposeService): void {
  for (const [resource, limit] of ulimits) {
    const [keys, missing] = [['services', name, 'ulimits', resource], ['soft', 'hard'].find((key) => !(key in limit))];
    if (missing !== undefined) throw errorAt(documents, keys, `${keys.join('.')} ${missing} is required`);
  }
}

/** Of a service that others wait for to complete. */
function withJobMode({ deploy = {} }: ComposeService): Deploy {
  const { update_config: _, rollback_config: __, restart_policy: policy, ...rest } = deploy;
  const restart = policy && { ...policy, condition: policy.condition === 'any' ? 'on-failure' : policy.condition };
  const mode = rest.mode === 'global' ? 'global-job' : 'replicated-job';
  return { ...rest, mode, ...(restart && { restart_policy: restart }) };
}

/** A job ends, so it cannot restart always. */
function jobRestart(restart: string | undefined): string | undefined {
  return restart === 'always' || restart === 'unless-stopped' ? 'on-failure' : restart;
}

/** Sorted by name; variables without a value stay a plain name. */
function convertEnvironment({ environment }: ComposeService): string[] {
  return [...(environment ?? [])].map(([key, value]) => (value === null ? key : `${key}=${value}`)).sort();
}

/** `linux/arm64` or `linux`. The variant (`/v8`) is dropped because nodes do not report theirs. */
export function convertPlatform({ platform }: ComposeService): NonNullable<TaskSpec['Placement']>['Platforms'] {
  if (!platform) return undefined;
  const [OS = '', Architecture = ''] = platform.split('/');
  return [requiredPlatform(OS, Architecture)];
}

/** Limits and reservations of `deploy`, or the older keys beside it. Throws where both differ, as Compose does. */
function convertResources(service: ComposeService, refuse: Refuse): NonNullable<TaskSpec['Resources']> {
  const { limits, reservations } = service.deploy?.resources ?? {};
  const either = <T>(older: string, value: T | undefined, newer: string, deployed: T | undefined): T | undefined => {
    if (Number(value) && deployed !== undefined && Number(value) !== Number(deployed))
      throw refuse(`${older} and deploy.resources.${newer} differ; set one of them`, older);
    return deployed ?? value;
  };
  const cpus = either('cpus', service.cpus, 'limits.cpus', limits?.cpus);
  const memory = either('mem_limit', service.mem_limit, 'limits.memory', limits?.memory);
  const pids = either('pids_limit', service.pids_limit, 'limits.pids', limits?.pids);
  const reserved = either('mem_reservation', service.mem_reservation, 'reservations.memory', reservations?.memory);
  const isLimited = limits ?? cpus ?? memory ?? pids;
  const isReserved = reservations ?? reserved;
  return {
    ...(isLimited !== undefined && {
      // -1 is no limit, as for a container.
      Limits: { NanoCPUs: parseCpus(cpus || '0'), MemoryBytes: memory ?? 0, Pids: Math.max(0, pids ?? 0) },
    }),
    ...(isReserved !== undefined && {
      Reservations: {
        NanoCPUs: parseCpus(reservations?.cpus || '0'),
        MemoryBytes: reserved ?? 0,
        GenericResources: (reservations?.generic_resources ?? []).map(({ discrete_resource_spec: one = {} }) => ({
          DiscreteResourceSpec: { Kind: one.kind ?? '', Value: one.value ?? 0 },
        })),
      },
    }),
  };
}

/** `restart` supplies the condition that `restart_policy` does not state. */
function convertRestartPolicy(
  { restart_policy: policy }: Deploy,
  restart: string | undefined,
  refuse: Refuse,
): TaskSpec['RestartPolicy'] {
  if (policy === undefined) return convertRestart(restart, refuse);
  return {
    Condition: policy.condition ?? '',
    ...(policy.condition ? {} : convertRestart(restart, refuse)),
    ...(policy.delay === undefined ? {} : { Delay: policy.delay }),
    ...(policy.max_attempts === undefined ? {} : { MaxAttempts: policy.max_attempts }),
    ...(policy.window === undefined ? {} : { Window: policy.window }),
  };
}

function convertRestart(restart: string | undefined, refuse: Refuse): TaskSpec['RestartPolicy'] {
  const [, word = '', attempts] = /^([a-z-]*)(?::(\d{1,9}))?$/.exec(restart ?? '') ?? [];
  if (restart === undefined || restart === '') return undefined;
  if (restart === 'no') return { Condition: 'none' };
  if (restart === 'always' || restart === 'unless-stopped') return { Condition: 'any' };
  if (word !== 'on-failure')
    throw refuse(`unknown restart policy: ${restart}; use no, always, unless-stopped or on-failure`, 'restart');
  return { Condition: 'on-failure', ...(attempts === undefined ? {} : { MaxAttempts: Number(attempts) }) };
}

function convertMode(
  { mode = 'replicated', replicas: deployed }: Deploy,
  scale: number | undefined,
  refuse: Refuse,
): NonNullable<ServiceSpec['Mode']> {
  const replicas = deployed ?? scale;
  const isGlobal = mode === 'global' || mode === 'global-job';
  if (isGlobal && replicas !== undefined)
    throw refuse('replicas can only be used with replicated or replicated-job mode', 'deploy', 'mode');
  if (mode === 'global') return { Global: {} };
  if (mode === 'global-job') return { GlobalJob: {} };
  const count = replicas === undefined ? {} : { Replicas: replicas };
  if (mode === '' || mode === 'replicated') return { Replicated: count };
  if (mode !== 'replicated-job') throw refuse(`Unknown mode: ${mode}`, 'deploy', 'mode');
  return { ReplicatedJob: replicas === undefined ? {} : { MaxConcurrent: replicas, TotalCompletions: replicas } };
}

function convertUpdateConfig(config: Deploy['rollback_config']): UpdateConfig | undefined {
  if (config === undefined) return undefined;
  return {
    Parallelism: config.parallelism ?? 1,
    Delay: config.delay ?? 0,
    FailureAction: config.failure_action ?? '',
    Monitor: config.monitor ?? 0,
    MaxFailureRatio: config.max_failure_ratio ?? 0,
    Order: config.order ?? '',
  };
}

/**
 * Returns the ports without host IPs, which go into labels instead. A service on the host network
 * publishes nothing.
 */
function convertPorts(
  { ports = [], network_mode: network }: ComposeService,
  labels: Record<string, string>,
  refuse: Refuse,
): ReturnType<typeof moveHostIPsToLabels> {
  if (network === 'host') return { ports: [], labels };
  try {
    return moveHostIPsToLabels(ports, labels);
  } catch (thrown) {
    throw refuse(messageOf(thrown), 'ports');
  }
}

function convertEndpoint(
  { endpoint_mode: mode = '' }: Deploy,
  ports: readonly PortConfig[],
): NonNullable<ServiceSpec['EndpointSpec']> {
  const order = (port: PortConfig) => port.PublishedPort ?? 0;
  return { Mode: mode, Ports: [...ports].sort((a, b) => order(a) - order(b)) };
}
