import type Docker from 'dockerode';
import type { ManagerBackend } from '../../../api/backend.js';
import { ShoalError } from '../../../model/errors.js';
import { nodesSatisfying } from '../../../model/node/constraints.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import { composeLabels } from '../../../model/service/compose-labels.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import type { ServiceSpec } from '../../../model/types.js';
import { labelNames } from '../../../worker/container/labels.js';
import type { ListedContainer } from '../../../worker/engine/container.js';
import { getFromEngine, type NodeInventory, readInventories } from '../node-engines.js';

export interface ProjectContainer extends ListedContainer {
  /** The replica of the stack that corresponds to it. */
  serviceName: string;
  slot: number;
  restartPolicy?: Docker.HostRestartPolicy | undefined;
}

export interface ComposeProject<Container = ProjectContainer> {
  name: string;
  host: NodeInventory;
  containers: Container[];
}

export const isRunning = ({ phase }: ListedContainer): boolean => phase === 'running';
export const isOneOff = ({ labels }: ListedContainer): boolean => labels[composeLabels.oneOff] === 'True';
export const describeProject = ({ name, host }: ComposeProject<unknown>): string =>
  `${name} on ${nodeDisplayName(host.node)}`;

/** The project with the first of `names` that any node has, or why there is none. Throws `failed-precondition` if several nodes have it. */
export async function findProject(
  manager: ManagerBackend,
  stack: string,
  names: readonly string[],
  specs: readonly ServiceSpec[],
): Promise<ComposeProject | string> {
  const { inventories, errors } = await readInventories(manager);
  const all = inventories.flatMap(projectsOn);
  const named = preferring(
    all.filter(({ name }) => names.includes(name)),
    ({ containers }) => containers.some(isRunning),
  );
  const first = names.find((name) => named.some((one) => one.name === name));
  const found = preferring(
    named.filter(({ name }) => name === first),
    ({ host }) => specs.every(({ TaskTemplate }) => nodesSatisfying([host.node], TaskTemplate).length > 0),
  );
  if (found.length > 1) {
    const text = `several nodes have this Compose project (${found.map(describeProject).join(', ')}): choose one with a placement constraint in the file`;
    throw new ShoalError('failed-precondition', text);
  }
  // The silent node may run the project, and what was found be an old copy.
  if (errors.length > 0 && !found[0]?.containers.some(isRunning)) return errors.join('\n');
  if (found[0]) return withRestartPolicies(manager, withReplicas(stack, found[0]));
  const others =
    all.length > 0
      ? `Specify one with --takeover=PROJECT: ${all.map(describeProject).join(', ')}`
      : 'Join its server to this cluster, or deploy without --takeover';
  return `no ready node has a Compose project named ${names.join(' or ')}. ${others}`;
}

const preferring = <T>(all: T[], isPreferred: (one: T) => boolean) =>
  all.some(isPreferred) ? all.filter(isPreferred) : all;

export function projectsOn(host: NodeInventory): ComposeProject<ListedContainer>[] {
  // An image that Compose has built gives its labels to the tasks of a Docker Swarm too.
  const ofCompose = host.containers.filter(({ labels }) => labels[composeLabels.project] && !labels[labelNames.taskID]);
  const byProject = Map.groupBy(
    ofCompose.filter((one) => isRunning(one) || !isOneOff(one)),
    ({ labels }) => labels[composeLabels.project]!,
  );
  return Array.from(byProject, ([name, containers]) => ({ name, host, containers }));
}

export function withReplicas(stack: string, project: ComposeProject<ListedContainer>): ComposeProject {
  const numberOf = ({ labels }: ListedContainer) => Number(labels[composeLabels.number] ?? 1);
  const ordered = project.containers.toSorted(
    (a, b) => Number(isRunning(b)) - Number(isRunning(a)) || numberOf(a) - numberOf(b) || a.name.localeCompare(b.name),
  );
  const containers: ProjectContainer[] = [];
  for (const listed of ordered) {
    const serviceName = stackServiceName(stack, listed.labels[composeLabels.service] ?? '');
    const slot = containers.filter((one) => one.serviceName === serviceName).length + 1;
    containers.push({ ...listed, serviceName, slot });
  }
  return { ...project, containers };
}

async function withRestartPolicies(manager: ManagerBackend, project: ComposeProject): Promise<ComposeProject> {
  const containers: ProjectContainer[] = [];
  for (const one of project.containers) {
    const path = `/containers/${one.id}/json`;
    const { HostConfig } = await getFromEngine<Docker.ContainerInspectInfo>(manager, project.host.node, path);
    containers.push({ ...one, restartPolicy: HostConfig.RestartPolicy });
  }
  return { ...project, containers };
}
