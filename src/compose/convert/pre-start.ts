import { errorIn } from '../document.js';
import { noteDifference, type Project } from '../project.js';
import type { ComposePreStartHook, ComposeService, Dependency } from '../schema-service.js';

const completed: Dependency = { condition: 'service_completed_successfully', required: true, restart: false };

const jobKey = (name: string, at: number) => `${name}-pre-start-${at + 1}`;

/** The keys of the services, and of the jobs for their steps. */
export function keysWithPreStartJobs({ services }: Project): string[] {
  return [...services].flatMap(([name, { pre_start: steps = [] }]) => [
    name,
    ...steps.map((_, at) => jobKey(name, at)),
  ]);
}

/**
 * Makes a job `KEY-pre-start-N` of each step of `pre_start`: as in Compose it runs once for all replicas, after the step before it and before the service.
 * Throws `ComposeError` with file and line.
 */
export function withPreStartJobs(project: Project): Project {
  const services = new Map<string, ComposeService>();
  for (const [name, { pre_start: steps = [], ...service }] of project.services) {
    let before = service.depends_on;
    for (const [at, step] of steps.entries()) {
      const key = jobKey(name, at);
      checkStep(project, name, at, key, service);
      services.set(key, { ...jobOf(project, service, step), depends_on: before });
      before = new Map([...(service.depends_on ?? []), [key, completed]]);
    }
    services.set(name, steps.length === 0 ? service : { ...service, depends_on: before });
  }
  return { ...project, services };
}

/** Whether `withPreStartJobs` has made the service. */
export function isPreStartJob({ documents }: Project, key: string): boolean {
  return /-pre-start-\d+$/.test(key) && documents.every((document) => document.find(['services', key]).depth < 2);
}

function checkStep(project: Project, name: string, at: number, key: string, service: ComposeService): void {
  const keys = ['services', name, 'pre_start', String(at)];
  const refuse = (what: string) => errorIn(project.documents, keys, what);
  if (project.services.get(name)!.pre_start![at]!.per_replica)
    throw refuse('per_replica is not supported, as in Docker Compose; remove it, or do the step in the entrypoint');
  if (project.services.has(key)) throw refuse(`the step becomes the job ${key}; give that service another name`);
  const mounts = service.volumes ?? [];
  const anonymous = mounts.find(({ type = 'volume', source }) => type === 'volume' && !source);
  if (anonymous !== undefined)
    throw refuse(`the step is a task of its own, and cannot share the anonymous volume ${anonymous.target}; name it`);
  const isOnEveryNode = service.deploy?.mode?.startsWith('global');
  if (!isOnEveryNode && mounts.some(({ type, read_only: isReadOnly }) => type === 'bind' && !isReadOnly)) {
    const text =
      'pre_start runs on one node; keep the service there with a constraint if the step prepares a host directory';
    noteDifference(project, keys, text);
  }
}

/** What Compose gives a step: the service's mounts, networks and variables, but neither its entry point nor its user or folder. */
function jobOf(
  { environment: inherited }: Project,
  service: ComposeService,
  step: ComposePreStartHook,
): ComposeService {
  const { image, build, pull_policy, platform, profiles, secrets, configs, volumes, volume_driver, volumes_from } =
    service;
  const { mode, placement, replicas = service.scale } = service.deploy ?? {};
  const variables = [...(step.environment ?? [])].map(
    ([key, value]) => [key, value ?? inherited[key] ?? null] as const,
  );
  return {
    ...(step.image ? { image: step.image } : { image, build, pull_policy }),
    ...{ platform, profiles, secrets, configs, volumes, volume_driver, volumes_from },
    ...(step.privileged && { privileged: true }),
    command: step.command,
    user: step.user,
    working_dir: step.working_dir,
    environment: new Map([...(service.environment ?? []), ...variables]),
    network_mode: service.network_mode,
    // Without the service's aliases and addresses.
    networks: service.networks && new Map([...service.networks.keys()].map((key) => [key, undefined])),
    restart: 'no',
    deploy: { placement, ...(mode?.startsWith('global') ? { mode: 'global' } : replicas === 0 && { replicas }) },
  };
}
