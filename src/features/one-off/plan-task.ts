import { resolveReference } from '../../api/objects/resolve-reference.js';
import { sharesCredentials } from '../../api/services/registry-auth.js';
import { taskTemplateOf } from '../../manager/reconcile/service-reconciler.js';
import { validateSpecAndTemplates } from '../../manager/services/write-service.js';
import { hasRun } from '../../manager/volumes/replica-data.js';
import { futureTask } from '../../manager/volumes/service-data.js';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { isSchedulable } from '../../model/node/availability.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { recoveryLabels } from '../../model/recovery.js';
import { optionLabel } from '../../model/service/container-options/container-options.js';
import { externalLinksLabel } from '../../model/service/external-links.js';
import { leaseLabelOf } from '../../model/service/lease-labels.js';
import { volumePlacementLabel } from '../../model/service/local-volumes.js';
import { isGlobal, isJob } from '../../model/service/service-mode.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { oneOffOwnerID } from '../../model/task/one-off.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Service, Task, TaskSpec } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import type { ProcessRequest } from '../task-access/process/process-client.js';
import { mergeVariables } from '../task-access/process/variables.js';
import { selectService } from '../task-access/select-task.js';
import type { VolumeMode } from './terms.js';
import { type DataAccess, planDataAccess } from './volumes.js';

/** Empty fields leave the service's settings. */
export interface RunRequest extends ProcessRequest {
  /** SERVICE or SERVICE.SLOT. */
  reference: string;
  /** `['']`: none. */
  entrypoint: readonly string[];
  image: string;
  registryAuth: string;
  node: string;
  volumes: VolumeMode | undefined;
}

/** The task for a request, to be prepared but not started yet. Its image is not pinned if the request names one. Throws what forbids the run. */
export function planOneOffTask(
  view: View,
  request: RunRequest,
  ID: string,
): { service: Service; task: Task; notices: string[] } {
  const [, name, slot] = /^(.*?)(?:\.(\d+))?$/s.exec(request.reference)!;
  const service = selectService(view, name!);
  const { Name, Labels, Mode, TaskTemplate } = service.Spec!;
  const hasLease = TaskTemplate!.LeaseMilliseconds !== undefined;
  if (hasLease && Mode?.Replicated?.Replicas !== 0 && service.Stop?.Phase !== 'stopped') {
    throw new ShoalError(
      'failed-precondition',
      `${Name} has the label ${leaseLabelOf(Labels)}, so a one-off task cannot run alongside its replicas. Use "shoal exec ${Name}", or stop it first: shoal service scale ${Name}=0`,
    );
  }
  const givenNodeID = request.node && resolveReference(view, 'Node', request.node).ID;
  const replica = chooseReplica(view, service, slot === undefined ? undefined : Number(slot), givenNodeID);
  const data = planDataAccess(view, service, replica, givenNodeID, request.volumes);
  requireAvailable(view, data.nodeID, givenNodeID ? '' : `, which has the data of ${Name},`);
  const Spec = isolatedSpec(withCommand(service, request), service, data, request.volumes);
  const keepsCredentials = sharesCredentials(
    view.stackLimit,
    Spec.ContainerSpec!.Image,
    TaskTemplate!.ContainerSpec!.Image,
  );
  const task = complete('Task', {
    ID,
    Name: `${Name}.run`,
    ServiceID: oneOffOwnerID(service.ID),
    ServiceName: Name,
    ServiceLabels: {
      ...without(Labels, (label) => /^(?:shoal|traefik)\./i.test(label) && !inheritedLabels.includes(label)),
      ...(request.volumes === 'none' && { [volumePlacementLabel.name]: 'ignore' }),
    },
    Slot: replica.Slot,
    TargetNodeID: isGlobal(Mode) ? data.nodeID : '',
    Spec,
    JobIteration: { Index: 0 },
    DesiredState: 'ready',
    Status: { State: 'new' },
    ...(data.kept.length > 0 && { KeptVolumes: { Mounts: data.kept } }),
    OneOff: {
      ServiceID: service.ID,
      IsExclusive: hasLease || data.isExclusive,
      RegistryAuth: request.registryAuth || (keepsCredentials ? service.RegistryAuth : ''),
      ConsoleSize: request.size ? [request.size.rows, request.size.columns] : [],
    },
  });
  return { service, task, notices: data.notices };
}

const inheritedLabels = [
  volumePlacementLabel.name,
  externalLinksLabel.name,
  recoveryLabels.hold.name,
  'shoal.docker-socket',
];
/** These belong to the service's server. */
const omittedOptions = ['health-http', 'post-start', 'pre-stop', 'mac-address'].map((name) => `shoal.${name}`);

const without = (map: Record<string, string>, isOmitted: (key: string) => boolean) =>
  Object.fromEntries(Object.entries(map).filter(([key]) => !isOmitted(key)));

/** The task whose slot and data the run gets: one that runs if there is one, in the lowest slot. */
function chooseReplica(view: View, { ID, Spec }: Service, slot: number | undefined, nodeID: string): Task {
  const rank = (task: Task) => (isDesiredUp(task) ? 0 : 2) + (task.NodeID === nodeID ? 0 : 1);
  const [task] = [...view.tasksOfService(ID)]
    .filter((one) => (hasRun(one) || one.Status?.ContainerStatus?.ContainerID) && one.Slot === (slot ?? one.Slot))
    .filter((one) => one.VolumeChangeID === undefined || one.DesiredState !== 'ready')
    .sort(
      (a, b) =>
        rank(a) - rank(b) ||
        a.Slot - b.Slot ||
        Number(hasRun(b)) - Number(hasRun(a)) ||
        b.CreatedIndex - a.CreatedIndex,
    );
  if (task !== undefined) return task;
  const first = isGlobal(Spec!.Mode) || isJob(Spec!.Mode) ? 0 : 1;
  const located = [...wholeView(view).list('VolumeLocation')].filter(({ ServiceName }) => ServiceName === Spec!.Name);
  if (slot !== undefined && slot !== first && !located.some(({ Slot }) => Slot === slot))
    throw new ShoalError('not-found', `${Spec!.Name} has no replica ${slot}`);
  return futureTask(Spec!, slot ?? first);
}

function requireAvailable(view: View, nodeID: string, role: string): void {
  const node = view.get('Node', nodeID);
  if (nodeID === '' || (node && isSchedulable(node))) return;
  const state = node?.Status?.State === 'ready' ? `has the availability ${node.Spec?.Availability}` : 'is down';
  const advice = role && '. To run without the data, add: --volumes none';
  throw new ShoalError('unavailable', `node ${node ? nodeDisplayName(node) : nodeID}${role} ${state}${advice}`);
}

/** As with `docker compose run`: the command replaces the service's and goes to the entry point; another entry point drops the service's command. */
function withCommand(
  service: Service,
  { command, entrypoint, env, image, user, workdir, size, hasInput }: RunRequest,
): TaskSpec {
  const template = taskTemplateOf(service, null);
  const container = template.ContainerSpec!;
  const literal = env.map((variable) => variable.replaceAll('{{', '{{"{{"}}'));
  const variables = [...(size ? ['TERM=xterm-256color'] : []), ...container.Env, ...literal];
  const ContainerSpec = {
    ...container,
    Image: image || container.Image,
    Command: entrypoint.length > 0 ? [...entrypoint] : container.Command,
    Args: command.length + entrypoint.length > 0 ? [...command] : container.Args,
    Env: mergeVariables(variables),
    User: user || container.User,
    Dir: workdir || container.Dir,
    TTY: size !== undefined,
    OpenStdin: hasInput,
  };
  validateSpecAndTemplates({ ...service.Spec!, TaskTemplate: { ...service.Spec!.TaskTemplate!, ContainerSpec } });
  if (image === '') return { ...template, ContainerSpec };
  return {
    ...template,
    ContainerSpec,
    ImagePin: null,
    Placement: template.Placement && { ...template.Placement, Platforms: [] },
  };
}

/** Without all that would bring traffic to the task, restart it, or take room that the service's own tasks need. */
function isolatedSpec(spec: TaskSpec, service: Service, data: DataAccess, mode: VolumeMode | undefined): TaskSpec {
  const { ContainerSpec: container, Placement, Resources } = spec;
  const volumesFrom = optionLabel('volumes_from');
  const OptionLabels = without(
    container!.OptionLabels,
    (name) => omittedOptions.includes(name) || (name === volumesFrom && mode === 'none'),
  );
  if (OptionLabels[volumesFrom] && mode !== 'share')
    OptionLabels[volumesFrom] = OptionLabels[volumesFrom].replace(/^(service:[^:]+).*/, '$1:ro');
  return complete('TaskSpec', {
    ...spec,
    ContainerSpec: {
      ...container,
      // Proxies and schedulers act on the labels of containers, and the image may have Traefik's.
      Labels: { ...without(service.Spec!.Labels, (name) => name !== stackLabel), 'traefik.enable': 'false' },
      Hostname: '', // engines resolve it for other containers
      Healthcheck: { Test: ['NONE'] },
      Mounts: data.mounts,
      OptionLabels,
    },
    Networks: spec.Networks.map(({ Target, DriverOpts, Options }) => ({
      Target,
      DriverOpts,
      Options: without(Options, (name) => name !== 'gw-priority'),
    })),
    EndpointPorts: [],
    RestartPolicy: { Condition: 'none' },
    LogDriver: { Name: 'none' }, // the output may be a dump of a database
    Resources: { ...Resources, Reservations: { GenericResources: Resources?.Reservations?.GenericResources ?? [] } },
    Placement: {
      ...Placement,
      MaxReplicas: 0,
      Constraints: [...(Placement?.Constraints ?? []), ...(data.nodeID ? [`node.id==${data.nodeID}`] : [])],
    },
  });
}
