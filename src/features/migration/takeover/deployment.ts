import { isDeepStrictEqual } from 'node:util';
import type { Node, Service, ServiceSpec, Task } from '../../../model/api-types.js';
import { importHoldConstraint } from '../../../model/service/import-hold.js';
import { stopGracePeriod_ms_default } from '../../../model/task/stop-grace-period.js';
import { isFinal } from '../../../model/task/task-states.js';
import { originalSpec, type Side, sideNames, type TakeoverRecord, takeoverRecordOf } from './record.js';

export interface ClusterSnapshot {
  nodes: readonly Node[];
  services: readonly Service[];
  /** Read after the services. */
  tasks: readonly Task[];
}

export const isNodeReady = (node: Node | undefined): boolean => node?.Status?.State === 'ready';

/** A machine that has joined again is listed twice: the node that is ready counts. */
export function nodeOfHost({ nodes }: ClusterSnapshot, host: string): Node | undefined {
  const named = nodes.filter(({ Description }) => Description?.Hostname === host);
  return named.find(isNodeReady) ?? named[0];
}

const defaultStopGrace_ns = stopGracePeriod_ms_default * 1e6;
/** For the news to reach the node, and Docker's pause before it signals a container. */
const stopMargin_ms = 5_000;

/** A service in one of the two clusters, with its tasks. Machines are known by their host names, which both clusters have alike. */
export class Deployment {
  readonly name: string;
  /** Without the changes of the takeover. */
  readonly spec: ServiceSpec;
  readonly record: TakeoverRecord | undefined;
  readonly tasks: readonly Task[];

  constructor(
    readonly side: Side,
    readonly cluster: ClusterSnapshot,
    readonly service: Service,
  ) {
    this.spec = originalSpec(service.Spec ?? {});
    this.name = this.spec.Name ?? '';
    this.record = takeoverRecordOf(service.Spec);
    this.tasks = cluster.tasks.filter(({ ServiceID }) => ServiceID === service.ID);
  }

  get clusterName(): string {
    return sideNames[this.side];
  }

  /** The only hosts on which it may run; undefined: any. */
  get hosts(): readonly string[] | undefined {
    return this.record?.hosts;
  }

  get isStopped(): boolean {
    return this.hosts?.length === 0;
  }

  /** It waits as an import has left it. */
  get isHeld(): boolean {
    const hasHold = this.spec.TaskTemplate?.Placement?.Constraints?.includes(importHoldConstraint) ?? false;
    return hasHold && !this.tasks.some(({ NodeID, Status }) => NodeID && !isFinal(Status?.State ?? ''));
  }

  nodeOf({ NodeID }: Task): Node | undefined {
    return this.cluster.nodes.find(({ ID }) => ID === NodeID);
  }

  hostOf(task: Task): string {
    return this.nodeOf(task)?.Description?.Hostname ?? '';
  }

  isHostReady(host: string): boolean {
    return isNodeReady(nodeOfHost(this.cluster, host));
  }

  /** The host of each running task, in the order of slots. */
  runningHosts(): string[] {
    return this.#running()
      .sort((a, b) => (a.Slot ?? 0) - (b.Slot ?? 0) || (this.hostOf(a) < this.hostOf(b) ? -1 : 1))
      .map((task) => this.hostOf(task));
  }

  #running(): Task[] {
    return this.tasks.filter(
      (task) => task.DesiredState === 'running' && task.Status?.State === 'running' && isNodeReady(this.nodeOf(task)),
    );
  }

  /** Tasks whose containers may run, on nodes that are down too. A node that was removed counts as switched off. */
  activeTasks(now: number): Task[] {
    return this.tasks.filter((task) => {
      const { State = '', Timestamp = '', ContainerStatus } = task.Status ?? {};
      if (this.nodeOf(task) === undefined) return false;
      // Docker's manager rejects a running task that breaks a constraint, and never hears of the end of its container.
      if (State !== 'rejected' || !ContainerStatus?.PID) return !isFinal(State);
      return now < Date.parse(Timestamp) + this.stopGrace_ms + stopMargin_ms;
    });
  }

  get stopGrace_ms(): number {
    return Number(this.spec.TaskTemplate?.ContainerSpec?.StopGracePeriod ?? defaultStopGrace_ns) / 1e6;
  }

  /** The state of an update that has left tasks with an earlier specification so far. */
  get unfinishedUpdate(): 'running' | 'paused' | undefined {
    const state = this.service.UpdateStatus?.State ?? '';
    if (this.hosts !== undefined) return undefined; // the update is that of the limit
    if (state === 'updating' || state === 'rollback_started') {
      const isWaitingForNode = this.tasks.some(({ NodeID, DesiredState }) => !NodeID && DesiredState === 'running');
      return isWaitingForNode && !this.#hasOutdatedTasks() ? undefined : 'running';
    }
    return state.endsWith('paused') && this.#hasOutdatedTasks() ? 'paused' : undefined;
  }

  #hasOutdatedTasks(): boolean {
    const wanted = this.spec.TaskTemplate;
    return this.#running().some(
      ({ Spec }) =>
        !isDeepStrictEqual(Spec?.ContainerSpec, wanted?.ContainerSpec) ||
        !isDeepStrictEqual(Spec?.Resources, wanted?.Resources) ||
        Spec?.ForceUpdate !== wanted?.ForceUpdate,
    );
  }

  /** ` (the latest error of a task)`, or nothing. */
  get errorSuffix(): string {
    const failed = this.tasks.filter(({ Status }) => Status?.Err);
    failed.sort((a, b) => Date.parse(a.Status?.Timestamp ?? '') - Date.parse(b.Status?.Timestamp ?? ''));
    // Under a limit, tasks without a node are intended.
    const task = failed.findLast(({ NodeID, DesiredState }) => NodeID || (!this.hosts && DesiredState === 'running'));
    return task === undefined ? '' : ` (${task.Status?.Err})`;
  }
}
