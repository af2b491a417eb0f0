import assert from 'node:assert/strict';
import { runsBesideService } from '../../../../src/model/task/one-off.js';
import { isFinal } from '../../../../src/model/task/task-states.js';
import type { Node, Task, VolumeChange } from '../../../../src/model/types.js';
import { requestedStorageOf } from '../../../../src/model/volume/storage.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { labelNames } from '../../../../src/worker/container/labels.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { plansUnderWay_max } from './stale-plans.js';

interface Home {
  nodeID: string;
  /** Entry that told of the first task that ran there with the volume. Infinite: managers could not record it yet, and may have forgotten it. */
  since: number;
  /** Of that task: data of later ones counts, whichever is reported first. */
  created: number;
}

/** No task starts without the data that its replica, or another service, has on some node. To be told every commit of every manager. */
export class VolumeInvariants {
  private seen = 0;
  /** By volume, then by service and slot. */
  private readonly homes = new Map<string, Map<string, Home>>();
  /** `<volume> <replica> <node>` of tasks that were placed, and may have made the volume. */
  private readonly placed = new Set<string>();

  check(view: View, { index, changes, origin }: Commit): void {
    if (index <= this.seen) return;
    this.seen = index;
    if (origin === 'snapshot') return;
    for (const { kind, before, after } of changes) {
      if (kind === 'VolumeChange' && after !== undefined)
        this.follow(index, after as VolumeChange, before as VolumeChange);
      const [was, is] = [before as Task | undefined, after as Task | undefined];
      if (kind !== 'Task' || is === undefined || is.TargetNodeID !== '') continue;
      for (const volume of volumesOf(is)) {
        const homes = this.homes.get(volume) ?? new Map<string, Home>();
        this.homes.set(volume, homes);
        if (is.NodeID !== '' && (was?.NodeID ?? '') === '') {
          if (!isPreparedForMove(view, is)) this.checkPlaced(view, index, is, volume, homes);
          this.placed.add(`${volume} ${replicaOf(is)} ${is.NodeID}`);
        }
        const state = is.Status?.State ?? '';
        // A task that ran only briefly is first reported when it has ended.
        const hasRunUnseen = Boolean(is.Status?.RunningAt) && !was?.Status?.RunningAt;
        if (state === was?.Status?.State || (state !== 'running' && state !== 'complete' && !hasRunUnseen)) continue;
        const home = homes.get(replicaOf(is));
        if (home !== undefined && is.CreatedIndex < home.created) continue;
        if (home?.nodeID === is.NodeID) continue;
        homes.set(replicaOf(is), { nodeID: is.NodeID, since: index, created: is.CreatedIndex });
      }
    }
  }

  /** Its owner does without the data. */
  giveUp(volume: string): void {
    this.homes.delete(volume);
  }

  private follow(index: number, { Phase, Uses, ToNodeID }: VolumeChange, before: VolumeChange | undefined): void {
    if (Phase !== 'done' || before?.Phase === 'done') return;
    for (const use of Uses) {
      for (const volume of use.Sources) {
        const home = this.homes.get(volume)?.get(replicaOf(use));
        if (home !== undefined) Object.assign(home, { nodeID: ToNodeID, since: index });
      }
    }
  }

  private checkPlaced(view: View, index: number, task: Task, volume: string, homes: ReadonlyMap<string, Home>): void {
    const isKnown = ({ since, nodeID }: Home) =>
      since < index - plansUnderWay_max && view.get('Node', nodeID) !== undefined;
    const own = homes.get(replicaOf(task));
    const what = `entry ${index}: ${task.Name} is placed on ${task.NodeID}`;
    if (own !== undefined) {
      assert.ok(!isKnown(own) || own.nodeID === task.NodeID, `${what}, its volume ${volume} is on ${own.nodeID}`);
      return;
    }
    const isSibling = (replica: string) => replica.startsWith(`${task.ServiceName}.`);
    // A service with copies of its own starts further ones anywhere.
    if ([...homes.keys()].some(isSibling) || this.placed.has(`${volume} ${replicaOf(task)} ${task.NodeID}`)) return;
    const others = [...homes].filter(([replica]) => !isSibling(replica)).map(([, home]) => home);
    // Where another service is about to use it counts as well.
    const isUsed = [...view.tasksOfNode(task.NodeID)].some(
      (other) => other.ServiceID !== task.ServiceID && volumesOf(other).includes(volume),
    );
    const isThere = isUsed || others.some(({ nodeID }) => nodeID === task.NodeID);
    assert.ok(isThere || !others.some(isKnown), `${what}, others have its volume ${volume}`);
  }
}

/** The task's container has started among those of its host: none of its slot has one of its volumes, whatever trouble there was. */
export function checkAloneOnVolumes(
  view: View | undefined,
  running: readonly SimulatedContainer[],
  taskID: string,
): void {
  const task = view?.get('Task', taskID);
  if (task === undefined || task.ServiceLabels['shoal.volume.overlap'] === 'allow') return;
  const isOfOverlappingRun = ({ labels }: SimulatedContainer) => {
    const other = view?.get('Task', labels[labelNames.taskID] ?? '');
    const isSameRun = other?.ServiceID === task.ServiceID && other.JobIteration?.Index === task.JobIteration?.Index;
    return !isSameRun && task.ServiceLabels['shoal.schedule.overlap'] === 'allow';
  };
  // A hanging engine may carry out this start after that of a successor which was allowed to overlap with it.
  const isAllowedSuccessor = ({ labels }: SimulatedContainer) => {
    const other = view?.get('Task', labels[labelNames.taskID] ?? '');
    return other?.ServiceLabels['shoal.volume.overlap'] === 'allow' && other.CreatedIndex > task.CreatedIndex;
  };
  const own = running.find(({ labels }) => labels[labelNames.taskID] === task.ID);
  const slotOf = ({ name }: SimulatedContainer) => name.slice(0, name.lastIndexOf('.'));
  const namesOf = ({ config }: SimulatedContainer) =>
    (config.HostConfig.Mounts ?? []).flatMap(({ Type, Source }) => (Type === 'volume' && Source) || []);
  for (const other of running) {
    if (own === undefined || other === own || slotOf(other) !== slotOf(own) || isOfOverlappingRun(other)) continue;
    if (isAllowedSuccessor(other)) continue;
    if ([task, view?.get('Task', other.labels[labelNames.taskID] ?? '')].some(runsBesideService)) continue;
    const common = namesOf(own).filter((name) => namesOf(other).includes(name));
    assert.ok(common.length === 0, `${own.name} starts while ${other.name} runs on the volume ${common}`);
  }
}

function isPreparedForMove(view: View, { VolumeChangeID = '', NodeID, DesiredState }: Task): boolean {
  return DesiredState === 'ready' && view.get('VolumeChange', VolumeChangeID)?.ToNodeID === NodeID;
}

function replicaOf({ ServiceName, Slot }: Pick<Task, 'ServiceName' | 'Slot'>): string {
  return `${ServiceName}.${Slot}`;
}

function volumesOf({ Spec }: Task): string[] {
  return (Spec?.ContainerSpec?.Mounts ?? [])
    .filter((mount) => mount.Type === 'volume' && requestedStorageOf(mount) !== 'shared')
    .map(({ Source }) => Source);
}

/** The nodes that a task says it waits for because of its volume; undefined: it does not wait for that. */
export function nodesWaitedFor(view: View, { Status }: Task): Node[] | undefined {
  if (isFinal(Status?.State ?? '')) return undefined;
  const [, names] = /^waits for (.*), which ha(?:s|ve) the volume/.exec(Status?.Err ?? '') ?? [];
  const waitedFor = names?.split(/, | or /);
  return (
    waitedFor && [...view.list('Node')].filter(({ Description }) => waitedFor.includes(Description?.Hostname ?? ''))
  );
}
