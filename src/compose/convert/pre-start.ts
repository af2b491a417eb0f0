import { errorIn } from '../document.js';
import { withInherited } from '../environment.js';
import { extendService, withUniqueEntries } from '../merge.js';
import { noteDifference, type Project } from '../project.js';
import { type ComposePreStartHook, type ComposeService, containerFields, type Dependency } from '../schema-service.js';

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
  return documents.some((document) => document.writtenKeys(['services', key])[2] === 'pre_start');
}

function checkStep(project: Project, name: string, at: number, key: string, service: ComposeService): void {
  const keys = ['services', name, 'pre_start', String(at)];
  const refuse = (what: string, ...below: string[]) => errorIn(project.documents, [...keys, ...below], what);
  if (project.services.get(name)!.pre_start![at]!.per_replica)
    throw refuse('not supported, as in Docker Compose; remove it, or do the step in the entrypoint', 'per_replica');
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

/**
 * A step inherits the keys that it could have itself, and is merged into them like a later file. It runs beside the service's previous version, and so
 * gets none of the names, addresses and routes by which that is reached.
 */
function jobOf(
  project: Project,
  service: ComposeService,
  { per_replica: _, ...step }: ComposePreStartHook,
): ComposeService {
  const { build, profiles, networks } = service;
  const { mode, placement, replicas = service.scale } = service.deploy ?? {};
  const inherited: ComposeService = {
    ...Object.fromEntries(
      Object.entries(service).filter(
        ([key]) => Object.hasOwn(containerFields, key) && !/^(?:hostname|mac_address)$/.test(key),
      ),
    ),
    networks: networks && new Map(networks.keys().map((key) => [key, undefined])),
  };
  if (step.image && build) delete inherited.pull_policy; // it is about the built image
  const environment = step.environment && withInherited(step.environment, project.environment);
  const { labels = [], ...merged } = withUniqueEntries(extendService(inherited, { ...step, environment }));
  return {
    ...(merged as ComposeService),
    ...(!step.image && { image: service.image, build }),
    labels: new Map([...labels].filter(([name]) => !/^(?:shoal|traefik)\./i.test(name))),
    profiles,
    restart: 'no',
    deploy: { placement, ...(mode?.startsWith('global') ? { mode: 'global' } : replicas === 0 && { replicas }) },
  };
}
