import type { DeployRequest, ServiceSpec } from '../../model/api-types.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import { objectName } from '../names.js';
import type { Project } from '../project.js';
import type { ComposeService } from '../schema-service.js';
import type { Surroundings } from '../surroundings.js';
import { checkFile, checkNetwork, checkService, checkServiceNames } from './check.js';
import { inOrderOfStart } from './dependencies.js';
import { addFileReferences, convertFiles, type FileKind, type FileSpec } from './files.js';
import { convertNetworks, type NetworkRequest } from './networks.js';
import { isPreStartJob } from './pre-start.js';
import { noteRemarks } from './remarks.js';
import { convertService } from './service.js';

/** Everything to create for a stack, already validated. */
export interface StackPlan {
  project: Project;
  files: Record<FileKind, FileSpec[]>;
  /** Each after those that it depends on. */
  services: [ServiceSpec, readonly [string, ComposeService]][];
  networks: { own: NetworkRequest[]; external: string[] };
  /** Unchanged services with data also get newer images. */
  pullsImages?: boolean;
}

/** Converts and validates a project without contacting the cluster. Throws `ComposeError` with file and line. */
export async function planStack(
  context: Pick<Surroundings, 'readFile'>,
  stack: string,
  project: Project,
): Promise<StackPlan> {
  const files: StackPlan['files'] = { secret: [], config: [] };
  for (const kind of ['secret', 'config'] as const) {
    for (const [key, spec] of await convertFiles(context, stack, project, kind)) {
      checkFile(project, kind, key, spec);
      files[kind].push(spec);
    }
  }
  checkServiceNames(stack, project);
  const ordered = inOrderOfStart(project);
  const specs = new Map<string, ServiceSpec>();
  // The jobs of `pre_start` come last: a mistake that they inherit is reported for their service.
  const isJob = (name: string) => Number(isPreStartJob(project, name));
  for (const [name, service] of [...project.services].sort(([a], [b]) => isJob(a) - isJob(b))) {
    const spec = convertService(stack, project, [name, service]);
    checkService(project, name, spec);
    addFileReferences(stack, project, [name, service], spec);
    if (!isJob(name)) noteRemarks(project, name, service);
    const container = spec.TaskTemplate!.ContainerSpec!;
    container.Image = normaliseImageName(container.Image ?? '');
    specs.set(name, spec);
  }
  const services = ordered.map((entry): StackPlan['services'][number] => [specs.get(entry[0])!, entry]);
  const networks = convertNetworks(stack, project);
  const declared = Map.groupBy(project.networks, ([key, network]) => objectName(stack, key, network));
  for (const request of networks.own) checkNetwork(project, declared.get(request.Name)?.[0]?.[0] ?? 'default', request);
  return { project, files, services, networks };
}

/** The plan as the daemon takes it. The services are the plan's own specifications, not copies. */
export function deployRequestOf({ networks, files, services, pullsImages }: StackPlan): DeployRequest {
  const Services = services.map(([Spec]) => ({ Spec }));
  return {
    Networks: networks.own,
    Secrets: files.secret,
    Configs: files.config,
    Services,
    ...(pullsImages && { PullsImages: true }),
  };
}
