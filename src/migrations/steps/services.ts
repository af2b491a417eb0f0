import { timeToListen_ms } from '../../features/readiness/status.js';
import { normalizeRegistryHeader } from '../../model/encoding/registry-header.js';
import { reason } from '../../model/reasons/reasons.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import { isGlobal } from '../../model/service/service-mode.js';
import { compactRestarts, restartsInWindow, taskRestartPolicy } from '../../model/task/restart-policy.js';
import { byAge } from '../../model/task/slot-tasks.js';
import type { OperationInit, RestartCount, Task } from '../../model/types.js';
import { formatSpan } from '../../model/units.js';
import { formerValueOf } from '../former-settings.js';
import type { Migration, MigrationStep } from '../migration.js';

/**
 * Before 0.5.0, a token could give a service what now needs an admin. Such a service awaits approval: see `awaitsApproval`. Since then, every write
 * that concerns a token has set `IsAuthorized`, unless the service was such a one. 0.5.0 reads `false` like a missing value.
 */
function markUncheckedServices(migration: Migration): void {
  const { view } = migration;
  for (const service of [...view.list('Service')]) {
    const { IsAuthorized, HasLabelsOfStackToken, LastChange } = service;
    if (IsAuthorized !== undefined) continue;
    const isOfOperator =
      LastChange?.Kind === 'token' && view.byName('AccessToken', LastChange.Name)?.Spec?.Role !== 'admin';
    if (HasLabelsOfStackToken || isOfOperator) migration.updateService({ ...service, IsAuthorized: false });
  }
}

/** Clients up to 0.2.0 sent registry credentials without padding, which engines ignore. */
function padRegistryCredentials(migration: Migration): void {
  for (const service of [...migration.view.list('Service')]) {
    const RegistryAuth = normalizeRegistryHeader(service.RegistryAuth);
    const PreviousRegistryAuth = normalizeRegistryHeader(service.PreviousRegistryAuth);
    if (RegistryAuth !== service.RegistryAuth || PreviousRegistryAuth !== service.PreviousRegistryAuth)
      migration.updateService({ ...service, RegistryAuth, PreviousRegistryAuth });
  }
}

/** Before 0.3.0, only the message told that a user had paused an update. */
function explainPauses(migration: Migration): void {
  for (const service of [...migration.view.list('Service')]) {
    const status = service.UpdateStatus;
    if (status?.Reasons.length !== 0 || !/^(?:update|rollback) paused by a user$/.test(status.Message)) continue;
    migration.updateService({ ...service, UpdateStatus: { ...status, Reasons: [reason('by-user', {})] } });
  }
}

/** Before 0.3.0, only the message told a silent node from one without an engine. */
function explainSilentNodes(migration: Migration): void {
  for (const { ID, Status } of [...migration.view.list('Node')]) {
    if (Status?.Reasons.length !== 0 || Status.Message !== 'heartbeat failure') continue;
    migration.apply([{ Action: 'observe', Node: { ID, Status: { ...Status, Reasons: [reason('node-silent', {})] } } }]);
  }
}

/** Before 0.3.0, the restarts that count against a limit of attempts followed from the task history. */
function countRestarts(migration: Migration): void {
  for (const { ID, Spec } of [...migration.view.list('Service')]) {
    const tasks = [...migration.view.tasksOfService(ID)].sort(byAge);
    const keyOf = ({ SpecVersion, JobIteration, Slot, TargetNodeID, NodeID }: Task) =>
      `${SpecVersion} ${JobIteration?.Index} ${isGlobal(Spec?.Mode) ? TargetNodeID || NodeID : Slot}`;
    for (const history of Map.groupBy(tasks, keyOf).values()) migration.apply(restartCountsOf(history));
  }
}

/** `history`: the tasks of one slot and spec, the oldest first. */
function restartCountsOf(history: readonly Task[]): OperationInit[] {
  const operations: OperationInit[] = [];
  const restarts: RestartCount[] = [];
  for (const task of history) {
    const policy = taskRestartPolicy(task.Spec);
    if (policy.maxAttempts === 0 || task.Restarts.length > 0) break; // later tasks have got their counts from this one
    if (task.StartAfter !== '') restarts.push({ At: task.CreatedAt, Count: 1 });
    const Restarts = compactRestarts(policy, restartsInWindow(policy, restarts, Date.parse(task.CreatedAt)));
    if (Restarts.length > 0) operations.push({ Action: 'update', Task: { ...task, Restarts } });
  }
  return operations;
}

/** Up to 0.5.0, an update could go on after a new task had not listened in time. */
function noteSlowStarts({ stored, notes }: Migration): void {
  for (const { ID, Spec } of stored.list('Service')) {
    const { Name, Labels } = Spec!;
    if (formerValueOf('on-listen-timeout', stored.cluster()!, Name) !== 'continue') continue;
    if (listenLabels.mode.read(Labels) !== 'auto') continue;
    const running = [...stored.tasksOfService(ID)].filter(({ Status }) => Status?.State === 'running');
    const start_ms = running.reduce((slowest, task) => Math.max(slowest, timeToListen_ms(task)), 0);
    if (start_ms <= listenLabels.timeout.read(Labels)) continue;
    notes.push(
      `Service ${Name} took ${formatSpan(start_ms)} to listen on its ports, so its updates would now fail. Give it a longer --listen-timeout.`,
    );
  }
}

export const serviceSteps: readonly MigrationStep[] = [
  markUncheckedServices,
  padRegistryCredentials,
  explainPauses,
  explainSilentNodes,
  countRestarts,
  noteSlowStarts,
];
