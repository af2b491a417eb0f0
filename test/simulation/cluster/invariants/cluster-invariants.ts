import assert from 'node:assert/strict';
import { soleDataOf } from '../../../../src/manager/volumes/sole-writer.js';
import { featureLevelOf } from '../../../../src/model/feature-level.js';
import { stopGracePeriod_ms } from '../../../../src/model/task/stop-grace-period.js';
import { isFinal, isLaterState } from '../../../../src/model/task/task-states.js';
import type { Task } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { type EngineWitness, taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import type { Links } from '../network/links.js';
import { FirstStartInvariants } from './dependencies.js';
import { DisplacementInvariants } from './displacements.js';
import { checkPlacement } from './placement.js';
import { checkReasons } from './reasons.js';
import { RollingUpdateInvariants, slotOf } from './rolling-updates.js';
import { checkScaling } from './scaling.js';
import { checkAloneOnVolumes, VolumeInvariants } from './volumes.js';

/** A manager of which nothing is heard no longer counts at the gate after 3 s, and sessions end after that: with room to spare. */
const calmForDrain_ms = 10_000;
/** A step of a task that failed is tried again after at most 30 s. */
const calmForStop_ms = 45_000;
/** From when a task shall not run to when its node was told and has acted on it, besides two stop graces (the gate's, the engine's). */
const stop_ms_max = 10_000;

/** What must hold all along, besides Raft's own rules. Looks only where it can tell: not at hosts that had trouble lately. */
export class ClusterInvariants {
  /** When each task was first meant to end. */
  private readonly endingSince = new Map<string, number>();
  /** When a container was first seen that has no business to run. */
  private readonly unwantedSince = new Map<string, number>();
  /** For how much of that time each had requests in progress. */
  private readonly drained_ms = new Map<string, number>();
  /** Containers of tasks that restored managers know as not yet placed. */
  private readonly forgotten = new WeakSet<object>();
  readonly rollouts = new RollingUpdateInvariants();
  readonly displacements = new DisplacementInvariants();
  readonly volumes = new VolumeInvariants();
  private readonly firstStarts = new FirstStartInvariants();
  readonly counts = { drains: 0, excused: 0, containers: 0 };

  constructor(
    private readonly world: World,
    private readonly links: Links,
    private readonly hosts: readonly Host[],
  ) {}

  /** The most recent state of those that run. */
  latest(): View | undefined {
    let best: View | undefined;
    for (const { view } of this.hosts) if (view !== undefined && view.index > (best?.index ?? -1)) best = view;
    return best;
  }

  witness(host: Host, failed: (error: unknown) => void): EngineWitness {
    const guarded = (check: () => void) => {
      try {
        check();
      } catch (error) {
        failed(error);
      }
    };
    return {
      created: (taskID) => guarded(() => this.checkOnlyContainer(host, taskID)),
      started: (taskID) =>
        guarded(() => {
          this.checkOneASlot(taskID);
          checkAloneOnVolumes(this.latest(), host.engine.running(), taskID);
        }),
      ending: (taskID) => guarded(() => this.checkDrained(host, taskID)),
    };
  }

  /** A task that was pending in the backup is placed again, perhaps while its former node is off. That node must stop it on its return, like any unwanted one. */
  restoreFrom(backup: View): void {
    for (const { engine } of this.hosts)
      for (const container of engine.containers.values())
        if (backup.get('Task', taskOf(container))?.NodeID === '') this.forgotten.add(container);
  }

  private checkOnlyContainer(creator: Host, taskID: string): void {
    this.counts.containers++;
    const placedOn = this.latest()?.get('Task', taskID)?.NodeID;
    const isExcused = (host: Host, container: object) =>
      this.forgotten.has(container) && host !== creator && host.nodeID !== placedOn;
    const holders = this.hosts.flatMap((host) =>
      [...host.engine.containers.values()]
        .filter((container) => taskOf(container) === taskID && !isExcused(host, container))
        .map(() => host.name),
    );
    assert.ok(holders.length <= 1, `task ${taskID} has ${holders.length} containers, on ${holders}`);
  }

  /** No container starts while another of its slot runs, but for one where successors start first. */
  private checkOneASlot(taskID: string): void {
    const view = this.latest();
    const task = view?.get('Task', taskID);
    // A start may be on its way when the task is told to go.
    if (view === undefined || task === undefined || isLaterState(task.DesiredState, 'complete')) return;
    const beside: string[] = [];
    for (const host of this.hosts) {
      const isCalm =
        this.links.calm_ms(host.name) > calmForDrain_ms && this.links.calm_ms(engineOf(host)) > calmForStop_ms;
      if (!isCalm || view.get('Node', host.nodeID)?.Status?.State !== 'ready') continue;
      for (const container of host.engine.running()) {
        const other = view.get('Task', taskOf(container));
        if (other === undefined || other.ID === taskID || other.DesiredState === 'remove') continue;
        const sharesSlot = other.ServiceID === task.ServiceID && slotOf(other) === slotOf(task);
        if (sharesSlot && !this.isMeantToOverlap(task, other)) beside.push(container.name);
      }
    }
    const most = this.rollouts.mostBeside(task);
    assert.ok(beside.length <= most, `${task.Name} ${taskID} starts beside ${beside}`);
  }

  /** A task that moves may run beside its successor, and a schedule may let runs go on side by side. */
  private isMeantToOverlap(task: Task, earlier: Task): boolean {
    // One that has moved finishes its connections, whatever becomes of its successor.
    if (this.rollouts.movesBeside(earlier, task))
      return task.ReplacesTaskID === earlier.ID || earlier.DesiredState === 'shutdown';
    const isOtherRun = task.JobIteration?.Index !== earlier.JobIteration?.Index;
    return isOtherRun && task.ServiceLabels['shoal.schedule.overlap'] === 'allow';
  }

  /** No node sends new connections or requests to a task that is told to stop. */
  private checkDrained(owner: Host, taskID: string): void {
    const routing = this.hosts.filter(
      ({ process }) => process?.plane.routesTo(taskID) || process?.entrance.routesTo(taskID),
    );
    this.counts.drains++;
    if (routing.length === 0) return;
    const view = this.latest();
    const task = view?.get('Task', taskID);
    const since = this.endingSince.get(taskID);
    const waited_ms = since === undefined ? 0 : this.world.now_ms - since;
    if (task !== undefined && waited_ms >= stopGracePeriod_ms(task.Spec)) return;
    for (const host of routing) {
      const involved = [owner.name, host.name, this.holderOf(owner, view), this.holderOf(host, view)];
      if (involved.some((name) => this.links.calm_ms(name) < calmForDrain_ms)) this.counts.excused++;
      else {
        const why = `meant to end ${since === undefined ? 'by nobody' : `for ${Math.round(waited_ms)} ms`}`;
        assert.fail(`${owner.name} stops the container of ${taskID} (${why}) while ${host.name} routes to it`);
      }
    }
  }

  /** Name of the manager that holds the host's session. */
  private holderOf(host: Host, view: View | undefined): string {
    const nodeID = view?.get('Node', host.nodeID)?.Status?.SessionManager;
    return this.hosts.find((one) => one.nodeID === nodeID)?.name ?? '';
  }

  /** A manager below the cluster's feature level would apply entries in another way than the others. */
  private checkFeatureLevel(view: View, index: number): void {
    const level = featureLevelOf(view.cluster());
    const older = this.hosts.find(({ raftID, installed }) => raftID > 0 && installed < level);
    assert.ok(older === undefined, `entry ${index}: ${older?.name} does not support feature level ${level}`);
  }

  /** To be told every commit of every manager. */
  committed(commit: Commit, view: View): void {
    const { index, changes } = commit;
    checkPlacement(view, commit);
    this.firstStarts.check(view, commit);
    checkScaling(view, commit);
    this.checkFeatureLevel(view, index);
    checkReasons(commit);
    this.rollouts.check(view, commit);
    this.displacements.check(view, commit);
    this.volumes.check(view, commit);
    for (const { kind, id, before, after } of changes) {
      if (kind !== 'Task') continue;
      const [was, is] = [before as Task | undefined, after as Task | undefined];
      if (isLaterState(is?.DesiredState ?? 'remove', 'complete') && !this.endingSince.has(id)) {
        this.endingSince.set(id, this.world.now_ms);
      }
      const [from, to] = [was?.Status?.State ?? '', is?.Status?.State ?? ''] as const;
      if (was === undefined || is === undefined || from === to) continue;
      assert.ok(isLaterState(to, from) && !isFinal(from), `entry ${index}: task ${id} goes from ${from} to ${to}`);
      const wasInterrupted = this.hosts.some(({ engine }) => engine.interrupted.has(id));
      const isOwnEnd = to === 'complete' || is.Status?.Err.includes('non-zero exit');
      assert.ok(!(wasInterrupted && isOwnEnd), `entry ${index}: task ${id} is ${to}, but its engine has stopped it`);
      const isOfTakeover = [...view.list('ComposeTakeover')].some((one) => one.ServiceIDs.includes(is.ServiceID));
      const isHeldAsItIsPlaced =
        was.NodeID === '' && (is.AwaitedTaskIDs.length > 0 || isOfTakeover || soleDataOf(view, is).length > 0); // no node has heard of it before
      // An adoption changes the desired state alone, but a snapshot joins that with the reports around it.
      assert.ok(
        isHeldAsItIsPlaced || commit.origin === 'snapshot' || !isLaterState(was.DesiredState, is.DesiredState),
        `entry ${index}: ${id} is wanted again`,
      );
      assert.ok(was.NodeID === '' || was.NodeID === is.NodeID, `entry ${index}: ${id} moves between nodes`);
    }
  }

  /** Every container that runs belongs to a task that shall run there; to be called every second or so. */
  checkWanted(): void {
    const view = this.latest();
    if (view === undefined) return;
    const hasLeader = this.hosts.some(
      ({ manager, name }) => manager?.raft.status().role === 'leader' && this.links.calm_ms(name) > calmForDrain_ms,
    );
    for (const host of this.hosts) {
      const isCalm =
        hasLeader &&
        host.process !== undefined &&
        this.links.calm_ms(host.name) > calmForDrain_ms &&
        this.links.calm_ms(this.holderOf(host, view)) > calmForDrain_ms &&
        this.links.calm_ms(engineOf(host)) > calmForStop_ms;
      for (const container of host.engine.running()) {
        const key = `${host.name} ${container.id}`;
        const task: Task | undefined = view.get('Task', taskOf(container));
        const isWanted = task?.NodeID === host.nodeID && !isLaterState(task.DesiredState, 'complete');
        // One that has moved may finish its connections, however short its stop grace period is.
        const isFinishing =
          task?.Rebalancing === 'moving' &&
          task.DesiredState === 'shutdown' &&
          this.hosts.some(({ process }) => process?.plane.drainingTasks().includes(task.ID));
        if (isWanted || isFinishing || !isCalm) {
          this.unwantedSince.delete(key);
          continue;
        }
        const since = this.unwantedSince.get(key) ?? this.world.now_ms;
        this.unwantedSince.set(key, since);
        const grace_ms = (container.config.StopTimeout ?? 10) * 1000;
        const runs_ms = this.world.now_ms - since;
        const isBusy = this.hosts.some(({ process }) => process?.plane.drainingTasks().includes(taskOf(container)));
        if (isBusy) this.drained_ms.set(key, Math.min(runs_ms, 300_000));
        assert.ok(
          runs_ms < (this.drained_ms.get(key) ?? 0) + 2 * grace_ms + stop_ms_max,
          `${host.name} runs ${container.name} for ${runs_ms} ms though it is ${task?.DesiredState ?? 'no task any more'}`,
        );
      }
    }
  }
}

/** What a host's engine is called where trouble is remembered. */
export function engineOf(host: Host): string {
  return `engine of ${host.name}`;
}
