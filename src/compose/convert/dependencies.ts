import type { DependencyCondition, ServiceDependency } from '../../model/service/depends-on.js';
import { stackServiceName } from '../../model/service/stack-service-name.js';
import { errorAt } from '../document.js';
import { noteDifference, type Project } from '../project.js';
import type { ComposeService, Dependency } from '../schema-service.js';
import { namespaceServices } from './shared-namespaces.js';

const conditionNames: Readonly<Record<Dependency['condition'], DependencyCondition>> = {
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
};

/** The dependencies that are deployed too. The others are noted if they are required. */
export function convertDependencies(
  stack: string,
  project: Project,
  name: string,
  service: ComposeService,
): ServiceDependency[] {
  const found: ServiceDependency[] = [];
  for (const [key, { condition, required, restart }] of service.depends_on ?? []) {
    if (project.services.has(key)) {
      const dependency = { service: stackServiceName(stack, key), condition: conditionNames[condition] };
      found.push({ ...dependency, ...(restart && { restart }) });
    } else if (required) {
      const place = ['services', name, 'depends_on', key];
      noteDifference(project, place, `${key} is not deployed, so nothing waits for it`);
    }
  }
  return found;
}

/** Whether another service waits for this one to complete: then it is a job. */
export function mustComplete({ services }: Project, name: string): boolean {
  return [...services.values()].some(
    ({ depends_on: dependsOn }) => dependsOn?.get(name)?.condition === 'service_completed_successfully',
  );
}

/** The keys of the services that must have started before this one. */
const predecessors = (project: Project, service: ComposeService): string[] => [
  ...(service.depends_on?.keys() ?? []),
  ...namespaceServices(project, service),
];

/** The services with each one after those that it depends on. Those in a circle keep their order. */
export function inOrderOfStart(project: Project): [string, ComposeService][] {
  const { services } = project;
  const ordered = new Map<string, ComposeService>();
  const visited = new Set<string>();
  const visit = (name: string) => {
    const service = services.get(name);
    if (service === undefined || visited.has(name)) return;
    visited.add(name);
    for (const key of predecessors(project, service)) visit(key);
    ordered.set(name, service);
  };
  for (const name of services.keys()) visit(name);
  return [...ordered];
}

/** Throws for services that wait for each other: none of them could start. */
export function checkDependencyCircles(project: Project): void {
  const { services, documents } = project;
  const done = new Set<string>();
  const visit = (name: string, chain: readonly string[]): void => {
    if (chain.includes(name)) {
      const circle = [...chain.slice(chain.indexOf(name)), name].join(' → ');
      const keys = ['services', chain.at(-1)!, 'depends_on'];
      throw errorAt(documents, keys, `services wait for each other, so none of them could start: ${circle}`);
    }
    const service = services.get(name);
    if (service === undefined || done.has(name)) return;
    for (const key of predecessors(project, service)) visit(key, [...chain, name]);
    done.add(name);
  };
  for (const name of services.keys()) visit(name, []);
}
