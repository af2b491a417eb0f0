import { tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { overlap, parseBlocks } from '../../../model/network/ip.js';
import { isSchedulable } from '../../../model/node/availability.js';
import { nodesSatisfying } from '../../../model/node/constraints.js';
import { composeLabels } from '../../../model/service/compose-labels.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service } from '../../../model/types.js';
import { acceptLossFlagName } from '../../../model/volume/data-loss.js';
import { cleanPath } from '../../../model/volume/directories.js';
import { describeSource } from '../../../model/volume/overlap.js';
import type { View } from '../../../store/view.js';
import type { ContainerMount } from '../../../worker/engine/container.js';
import { type ComposeProject, isOneOff, isRunning, type ProjectContainer } from './find-project.js';
import { dataOf, isMountedBy, ownDataOf, staysAnonymous } from './project-data.js';

/** What the takeover would break or leave behind, each with its remedy. `view`: the cluster after the deployment, which creates `services`. */
export function obstaclesTo(
  view: View,
  stack: string,
  project: ComposeProject,
  services: readonly Service[],
  acceptsLoss: boolean,
): string[] {
  const { node } = project.host;
  if (!isSchedulable(node)) return ['its node accepts no tasks: set its availability to active'];
  const ofContainer = (container: ProjectContainer): string[] => {
    const service = services.find(({ Spec }) => Spec?.Name === container.serviceName);
    if (isOneOff(container)) return ['it is a command of "docker compose run". Wait for it to end'];
    if (service === undefined)
      return isRunning(container)
        ? ['the stack has no service for it. Add the service, enable its profile, or stop the container']
        : [];
    const data = ownDataOf(view, project, container);
    if (data.length > 0 && nodesSatisfying([node], service.Spec?.TaskTemplate).length === 0)
      return [`the constraints of ${container.serviceName} exclude the node that has its data. Change them`];
    const losses = acceptsLoss ? [] : data.flatMap((mount) => whyLeftBehind(service, container.slot, mount) ?? []);
    return losses.map((text) => `${text}. To leave the data behind, add --${acceptLossFlagName}`);
  };
  return [
    ...project.containers.flatMap((one) => ofContainer(one).map((text) => `container ${one.name}: ${text}`)),
    ...networkObstacles(view, stack, project),
  ];
}

/** Stopped containers whose services already run, as after a migration by hand. */
export function outdatedContainers(before: View, project: ComposeProject): string[] {
  const runsInStack = ({ serviceName }: ProjectContainer) =>
    [...before.tasksOfService(before.byName('Service', serviceName)?.ID ?? '')].some(
      ({ Status }) => Status?.State === 'running',
    );
  return project.containers
    .filter((one) => one.slot === 1 && !isRunning(one) && runsInStack(one))
    .filter((one) => dataOf(one).length > 0 || !project.containers.some(isRunning))
    .map(
      ({ name, serviceName }) =>
        `container ${name}: it is stopped, while ${serviceName} runs and may have newer data. Deploy without --takeover. To go back to the container's data, add --${acceptLossFlagName}`,
    );
}

export function whyLeftBehind(service: Service, slot: number, mount: ContainerMount): string | undefined {
  const { Name, TaskTemplate, Mode } = service.Spec!;
  const mounts = TaskTemplate?.ContainerSpec?.Mounts ?? [];
  if (isMountedBy(service, mount)) return undefined;
  const what = `the ${describeSource(mount.source)} at ${mount.target}`;
  if (staysAnonymous(service, mount)) {
    if (!tracksData(service))
      return `${what} is anonymous, and ${Name} keeps no such volumes. Declare it as an external volume, and mount that`;
    if (slot > Math.max(1, Mode?.Replicated?.Replicas ?? 1))
      return `${what} is anonymous, and ${Name} has no replica ${slot}. Raise deploy.replicas in the file`;
    return undefined;
  }
  const other = mounts.find(({ Target }) => cleanPath(Target) === mount.target)?.Source || 'no data';
  return `it has ${what}, where ${Name} would have ${other}. Mount it in the file`;
}

function networkObstacles(view: View, stack: string, { name, host, containers }: ComposeProject): string[] {
  const subnetsOf = (pools: readonly { Subnet?: string }[] | undefined) =>
    parseBlocks((pools ?? []).map(({ Subnet = '' }) => Subnet));
  const requested = [...view.list('Network')]
    .filter((one) => stackOf(one) === stack)
    .flatMap(({ Spec }) => subnetsOf(Spec?.IPAMOptions?.Configs));
  const outsiders = host.containers.filter((one) => isRunning(one) && !containers.some(({ id }) => id === one.id));
  return host.networks
    .filter(({ Labels }) => Labels?.[composeLabels.project] === name)
    .flatMap(({ Id, Name, IPAM }) => [
      ...outsiders
        .filter(({ networks }) => networks.some(({ id }) => id === Id))
        .map(
          (one) =>
            `container ${one.name}: it is not part of the project, and would no longer reach the services on ${Name}. Stop it, or disconnect it from that network`,
        ),
      ...(subnetsOf(IPAM?.Config).some((used) => requested.some((one) => overlap(one, used)))
        ? [`network ${Name}: it keeps its subnet while the stack starts. Choose another subnet in the file, or none`]
        : []),
    ]);
}
