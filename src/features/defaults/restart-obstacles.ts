import { isPaused, isUpdating, updatePolicyOf } from '../../manager/reconcile/policy.js';
import { isTaskRunning } from '../../manager/reconcile/slots/task-state.js';
import { judgeService } from '../../manager/status/judge-service.js';
import { levelOf, supportedLevelOf } from '../../model/feature-level.js';
import { isSchedulable } from '../../model/node/availability.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { holdTime_ms } from '../../model/service/connection-hold.js';
import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { isCronjob } from '../../model/service/cronjob.js';
import { dependenciesOf } from '../../model/service/depends-on.js';
import { isMovableName } from '../../model/service/image-name.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { isIngressPort } from '../../model/service/published-ports.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Cluster, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { lossOfRestart } from '../data-guard/unattended-losses.js';
import { timeToListen_ms } from '../readiness/status.js';
import { writableMountsOf } from '../volume-data/mounts/writable-mounts.js';

// Nobody has asked for a restart of this service in particular, so it must cost no request and no data, and change no image.

interface Restart {
  view: View;
  /** With the settings under which it happens. */
  cluster: Cluster;
  now_ms: number;
}

type Check = (restart: Restart, service: Service, tasks: readonly Task[]) => string | undefined;

export const runningTasksOf = (view: View, { ID }: Service): Task[] =>
  [...view.tasksOfService(ID)].filter(isTaskRunning);

/** The time to listen; 0 if it is unknown. */
export const slowestStart_ms = (tasks: readonly Task[]): number =>
  tasks.reduce((slowest, task) => Math.max(slowest, timeToListen_ms(task)), 0);

/** Why the service's tasks cannot safely be replaced, as a clause; undefined if they can. */
export function restartObstacle(restart: Restart, service: Service): string | undefined {
  if (isJob(service.Spec?.Mode) || isCronjob(service.Spec)) return 'it is a job, whose next run gets the new settings';
  for (const one of restartedWith(restart.view, service)) {
    const tasks = runningTasksOf(restart.view, one);
    for (const check of [lostData, otherImage, lostRequests, unsettled]) {
      const obstacle = check(restart, one, tasks);
      if (obstacle) return one === service ? obstacle : `${one.Spec!.Name} would restart with it, and ${obstacle}`;
    }
  }
  return undefined;
}

/** The service, and those that share its namespaces or depend on it with `restart`. */
export function restartedWith(view: View, service: Service): Set<Service> {
  const all = new Set([service]);
  for (const { Spec } of all) {
    for (const other of view.list('Service')) {
      const { Labels, Mode } = other.Spec!;
      const follows = !isJob(Mode) && dependenciesOf(Labels).some((one) => one.restart && one.service === Spec!.Name);
      if ((follows || namespaceService(Labels) === Spec!.Name) && runningTasksOf(view, other).length > 0)
        all.add(other);
    }
  }
  return all;
}

export function isFullyUp(view: View, service: Service, now_ms: number): boolean {
  const { IsUp, Ready, Desired } = judgeService({ view, service, now_ms }).health;
  return IsUp && Ready >= Desired;
}

const unsettled: Check = ({ view, now_ms }, service, tasks) => {
  if (isUpdating(service.UpdateStatus) || isPaused(service.UpdateStatus)) return 'its last update has not finished';
  if (!isFullyUp(view, service, now_ms)) return 'not all of its tasks are up';
  const closed = tasks.flatMap(({ NodeID }) => view.get('Node', NodeID) ?? []).find((node) => !isSchedulable(node));
  return closed && `its node ${nodeDisplayName(closed)} accepts no new tasks`;
};

const lostData: Check = ({ view, cluster }, service, tasks) => lossOfRestart(view, cluster, service, tasks);

const otherImage: Check = (_, { Spec }) =>
  isMovableName(imageNameOf(Spec)) && !Spec?.TaskTemplate?.ImagePin
    ? `its image is not pinned, and ${imageNameOf(Spec)} may be another image by now`
    : undefined;

const lostRequests: Check = ({ view, cluster }, service, tasks) => {
  const older = [...view.list('Node')].find(
    (node) => node.Status?.State === 'ready' && supportedLevelOf(node) < levelOf('readiness'),
  );
  if (older) return `its clients could be refused until node ${nodeDisplayName(older)} is upgraded`;
  const ports = service.Spec!.EndpointSpec?.Ports ?? [];
  if (!ports.every(isIngressPort)) return 'its ports in host mode would be closed during the restart';
  const { parallelism, startFirst } = updatePolicyOf(service);
  const overlaps = startFirst && tasks.every((task) => writableMountsOf(view, task).length === 0);
  if (tasks.length > parallelism || overlaps) return undefined;
  if (holdTime_ms(service.Spec!.Labels, cluster) <= slowestStart_ms(tasks))
    return 'its clients would be refused during the restart, which takes longer than its --connection-hold';
  return ports.some(({ Protocol }) => Protocol === 'udp')
    ? 'its UDP ports would be closed during the restart'
    : undefined;
};
