import type { DependencyCondition, ServiceDependency } from '../../model/service/depends-on.js';
import { stackServiceName } from '../../model/service/stack-service-name.js';
import { errorAt } from '../document.js';
import { noteDifference, type Project } from '../project.js';
import type { ComposeService, Dependency } from '../schema-service.js';
import { namespaceServices } from './shared-namespaces.js';

/** Well within the stack. */
const chain_max = 1000;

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

/** The keys of the services that must have started before this one. */
const predecessors = (project: Project, service: ComposeService): string[] => [
  ...(service.depends_on?.keys() ?? []),
  ...namespaceServices(project, service),
];

/** The services with each one after those that it depends on. Throws for services that wait for each other: none of them could start. */
export function inOrderOfStart(project: Project): [string, ComposeService][] {
  const { services, documents } = project;
  const ordered = new Map<string, ComposeService>();
  const chain = new Set<string>();
  const visit = (name: string) => {
    const service = services.get(name);
    if (service === undefined || ordered.has(name)) return;
    const refuse = (what: string) => errorAt(documents, ['services', [...chain].at(-1)!, 'depends_on'], what);
    if (chain.has(name)) {
      const circle = [...[...chain].slice([...chain].indexOf(name)), name].join(' → ');
      throw refuse(`services wait for each other, so none of them could start: ${circle}`);
    }
    if (chain.size >= chain_max)
      throw refuse(`the chain of dependencies is too long: the maximum is ${chain_max} services`);
    chain.add(name);
    for (const key of predecessors(project, service)) visit(key);
    chain.delete(name);
    ordered.set(name, service);
  };
  for (const name of services.keys()) visit(name);
  return [...ordered];
}
