import type { FeatureController } from '../../../manager/controllers/controller.js';
import { transactionsOf } from '../../../manager/controllers/controller.js';
import { isTakingOver } from '../../../manager/reconcile/placement/compose-takeover.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { judgeSpec, type SpecOutcome } from '../../../manager/status/spec-outcome.js';
import { explainFailure } from '../../../manager/status/task-failures.js';
import { awaitsUnmanagedContainer, secondWritersOn } from '../../../manager/volumes/overlap.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import { hasTaskFailed } from '../../../model/status/rollout.js';
import { isDesiredUp, isFinal } from '../../../model/task/task-states.js';
import type { ComposeTakeover, OperationInit, Service, Task } from '../../../model/types.js';
import { parseAnonymousName } from '../../../model/volume/aliases.js';
import type { View } from '../../../store/view.js';
import { endUndoneTakeover } from './former-stack.js';

const check_ms = 250;
/** Time for the tasks of a replaced service to free their room. */
const placement_ms = 30_000;

/** Takes each takeover to its end, with or without its client. The phases `stopping` and `restoring` end with the node's report. */
export const createTakeoverController: FeatureController = ({ monotonic_ms }) =>
  monotonic_ms && {
    name: 'compose takeovers',
    isPeriodic: true,
    concerns: ({ kind }) => kind === 'ComposeTakeover',
    plan(view, now) {
      const open = [...view.list('ComposeTakeover')].filter(isTakingOver);
      const transactions = open.flatMap((one) => transactionsOf('reconcile', now, advance(view, one, now)));
      return { transactions, wakeAt: open.length > 0 ? now + check_ms : undefined };
    },
  };

const write = (takeover: ComposeTakeover, changes: Partial<ComposeTakeover>) => [
  updateIfUnchanged('ComposeTakeover', { ...takeover, ...changes }),
];
const mayRun = ({ NodeID, Status }: Task) => NodeID !== '' && !isFinal(Status?.State ?? '');
const tasksOf = (view: View, serviceIDs: readonly string[]) => serviceIDs.flatMap((id) => [...view.tasksOfService(id)]);
const servicesOf = (view: View, { ServiceIDs }: ComposeTakeover) =>
  ServiceIDs.flatMap((id) => view.get('Service', id) ?? []);

function advance(view: View, takeover: ComposeTakeover, now_ms: number): OperationInit[] {
  const { Phase, ServiceIDs, NodeID, TimeoutSeconds } = takeover;
  const node = view.get('Node', NodeID);
  if (Phase === 'restoring')
    return node ? [] : endUndoneTakeover(view, { ...takeover, RestoreErr: 'their node has left the cluster' }, now_ms);
  if (Phase === 'reverting') {
    const isAwaited = (task: Task) => mayRun(task) && view.get('Node', task.NodeID)?.Status?.State === 'ready';
    return tasksOf(view, ServiceIDs).some(isAwaited) ? [] : write(takeover, { Phase: 'restoring' });
  }
  const services = servicesOf(view, takeover);
  const fail = (Err: string, culprit?: Service) => undo(view, { ...takeover, Err }, now_ms, culprit);
  // That may be the first step of `stack rm`, after which no service is to come back.
  if (services.length < ServiceIDs.length)
    return undo(
      view,
      { ...takeover, Err: 'a service was removed', Former: { ...takeover.Former!, Services: [] } },
      now_ms,
    );
  if (takeover.Err !== '' || !node) return fail(takeover.Err || 'the node was removed');
  if (Phase === 'stopping') return []; // the grace periods of the containers limit it
  const held = tasksOf(view, ServiceIDs).find((task) => awaitsUnmanagedContainer(view, task));
  if (held) return fail(`${held.Name} ${held.Status!.Err}`); // the rest of the project is down meanwhile
  const writer = secondWritersOn(view, node).find(({ task }) => ServiceIDs.includes(task.ServiceID));
  if (writer) return fail(`the container ${writer.container} has started again on the data of ${writer.task.Name}`);
  const unfinished = services
    .filter(({ ScheduleStatus, Spec }) => ScheduleStatus === null && Spec?.Mode?.Replicated?.Replicas !== 0)
    .map((service) => ({
      service,
      ...(Phase === 'preparing' ? judgePreparation(view, service, now_ms) : judgeSpec({ view, service, now_ms })),
    }))
    .filter(({ state }) => state !== 'succeeded');
  const failed = unfinished.find(({ state }) => state === 'failed');
  if (failed) return fail(failed.message!, failed.service);
  if (unfinished.length === 0)
    return write(takeover, Phase === 'preparing' ? { Phase: 'stopping' } : { Phase: 'done', Former: null });
  if (now_ms < Date.parse(takeover.UpdatedAt) + TimeoutSeconds * 1_000) return [];
  const names = unfinished.map(({ service }) => service.Spec!.Name).join(', ');
  return fail(`still ${Phase} after ${TimeoutSeconds} seconds: ${names}`, unfinished[0]!.service);
}

/** Whether the service's containers exist, so that only their start is left. */
function judgePreparation(view: View, { ID, Spec }: Service, now_ms: number): SpecOutcome {
  const tasks = tasksOf(view, [ID]);
  const failed = tasks.find(hasTaskFailed);
  if (failed) return { state: 'failed', message: `${failed.Name} ${explainFailure(failed).Message}` };
  // A task of the service that this one has replaced would start as soon as the container of Compose stops.
  const isFormer = (task: Task) => task.ServiceName === Spec!.Name && task.ServiceID !== ID && !task.OneOff;
  if ([...view.list('Task')].some((task) => isFormer(task) && mayRun(task))) return { state: 'pending' };
  // A task that shares namespaces gets its container only after the other has started.
  const unprepared = tasks.filter(
    (task) => isDesiredUp(task) && task.Status?.State !== 'ready' && !hasReason(task.Status, 'namespaces'),
  );
  const unplaced = unprepared.find(
    ({ NodeID, Status, CreatedAt }) => NodeID === '' && Status?.Err && now_ms > Date.parse(CreatedAt) + placement_ms,
  );
  if (unplaced) return { state: 'failed', message: `${unplaced.Name}: ${unplaced.Status!.Err}` };
  return { state: tasks.some(isDesiredUp) && unprepared.length === 0 ? 'succeeded' : 'pending' };
}

/** Removes the services, and their claims to anonymous volumes, which belong to Compose again. */
function undo(view: View, takeover: ComposeTakeover, now_ms: number, culprit?: Service): OperationInit[] {
  const services = servicesOf(view, takeover);
  const claims = [...view.list('VolumeLocation')].filter(({ Volume }) =>
    takeover.Containers.some(({ ServiceName }) => ServiceName === parseAnonymousName(Volume)?.serviceName),
  );
  const Log =
    tasksOf(view, culprit ? [culprit.ID] : []).findLast(({ Status }) => Status?.Output?.Log.length)?.Status?.Output
      ?.Log ?? [];
  const removals = [
    ...services.map(({ ID }) => ({ Action: 'remove', Kind: 'Service', ID })),
    ...claims.map(({ ID }) => ({ Action: 'remove', Kind: 'VolumeLocation', ID })),
  ];
  if (takeover.Phase === 'preparing') return endUndoneTakeover(view, { ...takeover, Log }, now_ms, removals);
  return [...write(takeover, { Phase: 'reverting', Log }), ...removals];
}
