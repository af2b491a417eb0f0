import { backupLabels } from '../../features/volume-data/backups/labels.js';
import { failoverObstacle } from '../../features/volume-data/failover/host-paths.js';
import { hasBackupsOrCopies } from '../../features/volume-data/mounts/track-mounts.js';
import { latestTasksOf, writableMountsOf } from '../../features/volume-data/mounts/writable-mounts.js';
import { hostDirectoriesOf, managedDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { tracksData } from '../../manager/volumes/implicit-mounts.js';
import { hasRun } from '../../manager/volumes/replica-data.js';
import { firstReport } from '../../manager/volumes/volume-checks.js';
import { levelLabel } from '../../model/feature-level.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import { isDesiredUp, isFinal } from '../../model/task/task-states.js';
import type { Service, Task, VolumeBackup } from '../../model/types.js';
import { formatSpan } from '../../model/units.js';
import { labelledDirectoriesOf } from '../../model/volume/directories.js';
import { unpinnedLabel } from '../../model/volume/host-mounts.js';
import type { View } from '../../store/view.js';
import { chosenValueOf, formerValueOf } from '../former-settings.js';
import type { Migration, MigrationStep } from '../migration.js';

// The controller of volume aliases plans before any task is placed, and records where running and ended tasks have their data. These steps add what it cannot know.

/** The feature level of 0.3.0, from which nodes report their volumes. */
const reportingLevel = 4;

/** Until a node has reported, nobody knows which anonymous volumes its tasks have, or which named ones lie unused there. */
function awaitFirstReports(migration: Migration): void {
  const { view, stored } = migration;
  for (const node of [...view.list('Node')]) {
    const engine = node.Description?.Engine;
    if (!engine?.EngineVersion || node.VolumeCheck === firstReport) continue;
    const level = Math.min(stored.cluster()!.FeatureLevel, Number(engine.Labels[levelLabel] ?? 0));
    if (level < reportingLevel) migration.apply([{ Action: 'update', Node: { ...node, VolumeCheck: firstReport } }]);
  }
}

/** Nodes before 0.5.0 did not report what anonymous volumes contain. Unknown contents are kept like data. */
function markUnknownContents(migration: Migration): void {
  migration.apply(
    [...migration.view.list('Volume')]
      .filter(({ Description }) => Description?.Anonymous?.ReadOnly === false && !Description.Contents)
      .map((volume) => ({
        Action: 'update',
        Volume: { ...volume, Description: { ...volume.Description, Contents: 'unknown' } },
      })),
  );
}

const wasUnpinned = ({ stored }: Migration, { Spec }: Service) =>
  formerValueOf('bind-mount-placement', stored.cluster()!, Spec!.Name) === 'any-node';

function hadFreshVolumes({ stored }: Migration, { Spec }: Service): boolean {
  const formerValue = (name: 'anonymous-volume-reuse' | 'volume-anonymous') =>
    formerValueOf(name, stored.cluster()!, Spec!.Name);
  return formerValue('anonymous-volume-reuse') === 'with-backups' || formerValue('volume-anonymous') === 'discard';
}

/** A task that was placed by the former rules, and has not started yet, would start without its predecessor's data. The leader places a new one. */
function withdrawPlacements(migration: Migration): void {
  const { view } = migration;
  for (const service of [...view.list('Service')].filter(tracksData)) {
    const predecessors = latestTasksOf(view, service);
    const lacksData = (task: Task, predecessor: Task) =>
      (wasUnpinned(migration, service) &&
        task.NodeID !== predecessor.NodeID &&
        hostDirectoriesOf(view, service.Spec).length > 0) ||
      (hadFreshVolumes(migration, service) && !task.KeptVolumes && mayHaveAnonymousData(view, predecessor));
    const misplaced = [...view.tasksOfService(service.ID)].filter((task) => {
      const predecessor = predecessors.get(task.Slot);
      return predecessor && isAboutToStart(task) && lacksData(task, predecessor);
    });
    migration.apply(misplaced.map((task) => ({ Action: 'update', Task: { ...task, DesiredState: 'remove' } })));
  }
}

/** Without the tasks of jobs and of moves, which others wait for. */
const isAboutToStart = (task: Task) =>
  task.NodeID !== '' &&
  isDesiredUp(task) &&
  !hasRun(task) &&
  !isFinal(task.Status?.State ?? '') &&
  task.JobIteration === null &&
  !task.VolumeChangeID;

const mayHaveAnonymousData = (view: View, task: Task) =>
  view.get('Node', task.NodeID)?.VolumeCheck === firstReport ||
  writableMountsOf(view, task).some(({ kind }) => kind === 'anonymous');

function notePinnedServices(migration: Migration): void {
  const { view, notes } = migration;
  const pinned: string[] = [];
  for (const service of [...view.list('Service')].filter((one) => wasUnpinned(migration, one))) {
    const spec = service.Spec!;
    const isNew = (path: string) => !labelledDirectoriesOf(spec.Labels).includes(path);
    if (!hostDirectoriesOf(view, spec).some(({ path }) => isNew(path))) continue;
    pinned.push(spec.Name);
    const obstacle = failoverObstacle(view, spec);
    if (obstacle) notes.push(`The automatic failover of ${spec.Name} is now blocked, because ${obstacle}.`);
    const included = hasBackupsOrCopies(view, service) ? managedDirectoriesOf(view, spec).filter(isNew) : [];
    if (included.length > 0)
      notes.push(`The backups and standby copies of ${spec.Name} now include ${abbreviatedList(included)}.`);
  }
  if (pinned.length > 0)
    notes.push(
      `Tasks of ${abbreviatedList(pinned.sort())} now stay on the node that has the data of their bind mounts. If a service can do without that data, list the mount in its label ${unpinnedLabel}.`,
    );
}

/** Of the last good run and the running one. That counts up to its last report: a restored state may be old. */
function longestRun_ms(view: View, { LastGood, Run }: VolumeBackup): number {
  const span_ms = (start = '', end = '') => Date.parse(end) - Date.parse(start) || 0;
  const reportedAt = view.get('VolumeWork', Run?.WorkID ?? '')?.UpdatedAt;
  return Math.max(span_ms(LastGood?.StartedAt, LastGood?.EndedAt), span_ms(Run?.StartedAt, reportedAt));
}

/** The cluster's timeout must not end a backup that has needed longer, and was allowed to. */
function keepSlowBackups(migration: Migration): void {
  const { view, notes } = migration;
  const { defaultTimeout, timeout } = backupLabels;
  const stored = migration.stored.cluster()!;
  for (const record of [...view.list('VolumeBackup')]) {
    const service = view.byName('Service', record.ServiceName);
    const [limit_ms, took_ms] = [defaultTimeout.read(view.cluster()!.Spec?.Labels), longestRun_ms(view, record)];
    if (limit_ms === 0 || took_ms <= limit_ms || timeout.read(service?.Spec?.Labels) !== undefined) continue;
    const former = formerValueOf('volume-backup-timeout', stored, record.ServiceName);
    const former_ms = defaultTimeout.parse(former);
    if (former_ms !== 0 && former_ms <= limit_ms) continue;

    const cause = `A backup of ${record.ServiceName || 'the cluster state'} has taken ${formatSpan(took_ms)}`;
    // A cluster label outlasts the next deployment, but must not replace one that the owner has set.
    if (chosenValueOf('volume-backup-timeout', stored) === undefined) {
      migration.setClusterLabel(defaultTimeout.name, former);
      notes.push(
        `${cause}, so the cluster's --${defaultTimeout.flag} is set to ${former}, instead of the default of ${defaultTimeout.default}.`,
      );
    } else if (service) {
      const Labels = { ...service.Spec!.Labels, [timeout.name]: former };
      migration.updateService({ ...service, Spec: { ...service.Spec!, Labels } });
      notes.push(
        `${cause}, so the service has the label ${timeout.name}=${former}. For a stack, add it to the stack file.`,
      );
    }
  }
}

export const volumeSteps: readonly MigrationStep[] = [
  awaitFirstReports,
  markUnknownContents,
  withdrawPlacements,
  notePinnedServices,
  keepSlowBackups,
];
