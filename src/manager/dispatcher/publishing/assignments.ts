import { isDeepStrictEqual } from 'node:util';
import { clusterSetting } from '../../../model/labels/cluster-setting.js';
import { isEncrypted } from '../../../model/network/encrypted-networks.js';
import { diskLabels } from '../../../model/node/disk-labels.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import { holdTime_ms } from '../../../model/service/connection-hold.js';
import { registryOf } from '../../../model/service/image-name.js';
import { listenLabels } from '../../../model/service/listen-labels.js';
import { hasGoneBack, isReleaseTask } from '../../../model/service/release.js';
import { restartConditionOf } from '../../../model/service/release-jobs.js';
import { restartsLocally } from '../../../model/task/local-restarts.js';
import { isSpared } from '../../../model/task/spared-tasks.js';
import { isStopRequested } from '../../../model/task/task-states.js';
import type { AssignmentsInit, NetworkAttachment, Service, Task, TaskSpec, TaskState } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { mayUseRegistryOfTeam } from '../../access/team-registries.js';

/** Whether the node must be sent the change. Status reports came from there, and are not sent back. */
export function affectsNode(before: Task | undefined, after: Task | undefined): boolean {
  return before === undefined || after === undefined || before.Version?.Index !== after.Version?.Index;
}

/** Whether the change tells the task to stop. */
export function isBeingStopped(before: Task | undefined, after: Task | undefined): boolean {
  return after !== undefined && isStopRequested(after.DesiredState) && affectsNode(before, after);
}

/** What is remembered of a task that was sent: the fields that may change, and those that name other objects. Less than the task itself. */
interface SentTask {
  desiredState: TaskState;
  index: number;
  ofProject: ProjectFields | undefined;
  spec: TaskSpec | null;
  attachments: readonly NetworkAttachment[];
}

type ProjectFields = Pick<Task, 'ChecksData' | 'HealthWaitMilliseconds' | 'RestartCondition'>;
type Dependencies = Pick<AssignmentsInit, 'Secrets' | 'Configs' | 'RemovedSecretIDs' | 'RemovedConfigIDs'>;

/**
 * Records what a node was sent, and computes what it must be sent next. `mustKeepRunning` says whether a task that is to stop must still be
 * sent as running, because some node may send it traffic.
 */
export class AssignmentLedger {
  private readonly tasks = new Map<string, SentTask>();
  private readonly secrets = new Set<string>();
  private readonly configs = new Set<string>();
  /** The overlay encryption keys that the node has, by generation and time; undefined before the first message. */
  private keys: string | undefined;
  /** Whether one of its tasks is on an encrypted network; undefined until that is asked. */
  private needsKeys: boolean | undefined;
  private restartsLocally = false;

  constructor(
    private readonly nodeID: string,
    private readonly mustKeepRunning: (task: Task) => boolean,
  ) {}

  /** All assignments of the node, for the start of a session. */
  full(view: View): AssignmentsInit {
    this.tasks.clear();
    this.secrets.clear();
    this.configs.clear();
    this.keys = undefined;
    this.restartsLocally = false;
    this.needsKeys = undefined;
    const taskIDs = Array.from(view.tasksOfNode(this.nodeID), ({ ID }) => ID);
    return {
      ...this.changes(view, taskIDs),
      Full: true,
      ObservesPorts: true, // only nodes of the previous release read it
    };
  }

  /** The changes of these tasks since they were last sent; see `isEmptyAssignment`. */
  changes(view: View, taskIDs: Iterable<string>): AssignmentsInit {
    const Tasks: Task[] = [];
    const RemovedTaskIDs: string[] = [];
    let dependsOnFiles = this.secrets.size + this.configs.size > 0;
    for (const id of taskIDs) {
      const task = view.get('Task', id);
      const sent = this.tasks.get(id);
      if (task === undefined || task.NodeID !== this.nodeID) {
        if (this.tasks.delete(id)) RemovedTaskIDs.push(id);
        continue;
      }
      const shown = this.asShown(task);
      const { DesiredState: desiredState, Spec: spec, NetworksAttachments: attachments } = shown;
      const index = shown.Version?.Index ?? 0;
      const ofProject = projectFieldsOf(view, task);
      if (sent?.desiredState === desiredState && sent.index === index && isDeepStrictEqual(sent.ofProject, ofProject))
        continue;
      this.tasks.set(id, { desiredState, index, ofProject, spec, attachments });
      dependsOnFiles ||= usesFiles(spec);
      Tasks.push(withNodeFields(view, ofProject ? { ...shown, ...ofProject } : shown));
    }
    // These two read all tasks of the node, and tasks that wait for their drain are asked about with every report of progress.
    const hasChanged = Tasks.length + RemovedTaskIDs.length > 0;
    const files = hasChanged && dependsOnFiles ? this.dependencies(view) : noFiles();
    if (hasChanged) this.needsKeys = undefined;
    return {
      Full: false,
      Tasks,
      RemovedTaskIDs,
      ...files,
      ClosesTaskPorts: true, // only nodes of the previous release read it
      ...(clusterSetting(diskLabels.logRotation, view.cluster()) === 'on' && { RotatesLogs: true }),
      ...(clusterSetting(diskLabels.logArchive, view.cluster()) === 'on' && { ArchivesLogs: true }),
      ...this.dataPathKeys(view),
      ...this.localRestarts(view),
    };
  }

  private localRestarts(view: View): Pick<AssignmentsInit, 'RestartsLocally'> {
    const RestartsLocally = restartsLocally(view.cluster());
    if (RestartsLocally === this.restartsLocally) return {};
    this.restartsLocally = RestartsLocally;
    return { RestartsLocally };
  }

  private asShown(task: Task): Task {
    if (isSpared(task)) return { ...task, DesiredState: task.SparedAs };
    return this.mustKeepRunning(task) ? { ...task, DesiredState: 'running' } : task;
  }

  /** The overlay encryption keys. Only nodes with a task on an encrypted network get them. */
  private dataPathKeys(view: View): Pick<AssignmentsInit, 'DataPathKeys'> {
    const all = view.cluster()?.DataPathKeys ?? [];
    if (all.length > 0) this.needsKeys ??= this.usesEncryptedNetwork(view);
    const Keys = this.needsKeys ? all : [];
    const keys = Keys.map(({ Generation, CreatedAt }) => `${Generation} ${CreatedAt}`).join();
    if (keys === this.keys) return {};
    this.keys = keys;
    return { DataPathKeys: { Keys } };
  }

  private usesEncryptedNetwork(view: View): boolean {
    for (const { attachments } of this.tasks.values()) {
      for (const { Network } of attachments) {
        const network = view.get('Network', Network?.ID ?? '');
        if (network !== undefined && isEncrypted(network)) return true;
      }
    }
    return false;
  }

  /** The secrets and configs that the tasks of the node use, compared with those it has. */
  private dependencies(view: View): Dependencies {
    const secretIDs = new Set<string>();
    const configIDs = new Set<string>();
    for (const { spec } of this.tasks.values()) {
      for (const { SecretID } of spec?.ContainerSpec?.Secrets ?? []) secretIDs.add(SecretID);
      for (const { ConfigID } of spec?.ContainerSpec?.Configs ?? []) configIDs.add(ConfigID);
    }
    const Secrets = [...secretIDs.difference(this.secrets)].flatMap((id) => view.get('Secret', id) ?? []);
    const Configs = [...configIDs.difference(this.configs)].flatMap((id) => view.get('Config', id) ?? []);
    const RemovedSecretIDs = [...this.secrets.difference(secretIDs)];
    const RemovedConfigIDs = [...this.configs.difference(configIDs)];
    for (const { ID } of Secrets) this.secrets.add(ID);
    for (const { ID } of Configs) this.configs.add(ID);
    for (const id of RemovedSecretIDs) this.secrets.delete(id);
    for (const id of RemovedConfigIDs) this.configs.delete(id);
    return { Secrets, Configs, RemovedSecretIDs, RemovedConfigIDs };
  }
}

/** Adds the fields that are sent, but never stored. */
function withNodeFields(view: View, stored: Task): Task {
  // Only nodes of the previous release read `ReportsUse`.
  const task = stored.NetworksAttachments.length > 0 ? { ...stored, ReportsUse: true } : stored;
  const RegistryAuth = registryAuthOf(view, task);
  const withAuth = RegistryAuth === '' ? task : { ...task, RegistryAuth };
  const sent = mayUseRegistryOfTeam(view, task) ? { ...withAuth, VerifiesPulls: true } : withAuth;
  const mayBeAwaited = task.ReplacesTaskID !== '' && holdTime_ms(task.ServiceLabels, view.cluster()) > 0;
  return mayBeAwaited ? { ...sent, ChecksHealthEarly: true } : sent;
}

/** What follows for the task from its service being a project's. It changes without the task. */
function projectFieldsOf(view: View, task: Task): ProjectFields | undefined {
  const service = view.get('Service', task.ServiceID);
  if (!service?.Release && !service?.OpenRelease) return undefined;
  const isUnstated = service.Release && !service.Spec?.TaskTemplate?.RestartPolicy;
  return {
    ...(service.Release && { HealthWaitMilliseconds: Math.ceil(listenLabels.timeout.read(service.Spec?.Labels)) }),
    ...(needsDataCheck(service, task) && { ChecksData: true }),
    ...(isUnstated && { RestartCondition: restartConditionOf(service) }),
  };
}

/** Whether a rollback may yet depend on what the task has done to its data. */
function needsDataCheck(service: Service, task: Task): boolean {
  const { Data, OtherSpec, MayHaveMigrated } = service.OpenRelease ?? {};
  return Boolean(Data && OtherSpec) && !MayHaveMigrated && !hasGoneBack(service) && isReleaseTask(service, task);
}

function noFiles(): Dependencies {
  return { Secrets: [], Configs: [], RemovedSecretIDs: [], RemovedConfigIDs: [] };
}

function usesFiles(spec: TaskSpec | null): boolean {
  const { Secrets = [], Configs = [] } = spec?.ContainerSpec ?? {};
  return Secrets.length + Configs.length > 0;
}

export function isEmptyAssignment(assignments: AssignmentsInit): boolean {
  if (assignments.DataPathKeys || assignments.RestartsLocally !== undefined) return false;
  return [
    assignments.Tasks,
    assignments.RemovedTaskIDs,
    assignments.Secrets,
    assignments.Configs,
    assignments.RemovedSecretIDs,
    assignments.RemovedConfigIDs,
  ].every((list) => (list?.length ?? 0) === 0);
}

/** While an update waits for canaries, the stable image may be in another registry: its tasks get the newest login that was given for that one. */
function registryAuthOf(view: View, task: Task): string {
  if (task.OneOff) return task.OneOff.RegistryAuth;
  const service = view.get('Service', task.ServiceID);
  if (service === undefined) return '';
  if (task.SpecVersion !== openCanariesOf(service)?.StableSpecVersion) return service.RegistryAuth;
  const [own, current, previous] = [task.Spec, service.Spec?.TaskTemplate, service.PreviousSpec?.TaskTemplate].map(
    (spec) => registryOf(spec?.ContainerSpec?.Image ?? ''),
  );
  return (own === current && service.RegistryAuth) || (own === previous ? service.PreviousRegistryAuth : '');
}
