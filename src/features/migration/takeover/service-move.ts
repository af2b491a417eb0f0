import { isDeepStrictEqual } from 'node:util';
import { localVolumes } from '../import/plan.js';
import { type Deployment, isNodeReady, nodeOfHost } from './deployment.js';
import { hasIngressPorts, isExclusive, namesDataBySlot, recordOfMethod, type ServicePair } from './groups.js';
import { limitedSpec, nowhere, type PlacementLimit, recordedSpec, type TakeoverRecord } from './record.js';
import { type TakeoverStep, updateStep, waitStep } from './step.js';

type Next = TakeoverStep | undefined;

/** The steps of one service from `source` to `target`, in either direction. Each method returns what is due now; undefined: that part is done. */
export class ServiceMove {
  readonly #layout: string[];

  constructor(
    readonly pair: ServicePair,
    readonly source: Deployment,
    readonly target: Deployment,
    readonly now: number,
  ) {
    this.#layout = this.#findLayout();
  }

  /** It follows the tasks until the first of them is stopped. */
  #findLayout(): string[] {
    const { source, target } = this;
    if (this.pair.method === 'cronjob') return [];
    if (source.record?.hosts !== undefined) return source.record.layout;
    const running = source.runningHosts();
    const known = target.record?.layout ?? [];
    const replicas = source.spec.Mode?.Replicated?.Replicas;
    // Data stays where it is while its task fails, and so does the number of tasks that are expected.
    const isFailing = this.pair.method !== 'ports' && running.length < Math.min(known.length, replicas ?? 0);
    // Replicas that were scaled away in Shoal come back with Docker's specification, and need their data. Those of an idle service are waited for.
    const isScaledDown =
      (isExclusive(this.pair) || replicas === 0) &&
      target.side === 'docker' &&
      running.length < Math.min(known.length, target.spec.Mode?.Replicated?.Replicas ?? 0) &&
      running.every((host) => known.includes(host));
    return isFailing || isScaledDown ? known : running.slice(0, replicas);
  }

  /**
   * After a change of direction, updates the source before anything starts in the target. A request for the other direction, still on its way or of a
   * second command, then fails for its outdated version.
   */
  turn(): Next {
    const { source, target } = this;
    if (source.record === undefined || source.record.to === target.side) return undefined;
    return this.#update(source, {});
  }

  /** Lifts the limit in the target. */
  start(): Next {
    const { target } = this;
    if (target.hosts === undefined) return undefined;
    return this.#update(target, { hosts: undefined }, target.isStopped ? `starting in ${target.clusterName}` : '');
  }

  /** Until the target has created a container. It may fail for now, as what it depends on has not moved yet. */
  awaitContainer(): Next {
    const states = ['starting', 'running', 'failed', 'complete'];
    return this.target.tasks.some(({ Status }) => states.includes(Status?.State ?? '')) ? undefined : this.awaitTasks();
  }

  /** Until as many tasks run in the target as did in the source. */
  awaitTasks(): Next {
    const { source, target } = this;
    if (source.isStopped || target.record === undefined) return undefined;
    return this.#awaitCount(expectedTasks(target, this.#layout));
  }

  takePorts({ isDelayed }: { isDelayed: boolean }): Next {
    const { source, target } = this;
    if (!this.#needsPorts || source.isStopped || target.record?.takesPorts) return undefined;
    return { ...this.#update(target, { takesPorts: true }, 'taking over its published ports'), isDelayed };
  }

  get #needsPorts(): boolean {
    return this.target.side === 'shoal' && hasIngressPorts(this.target.spec);
  }

  /** Stops all of it in the source. */
  stop(): Next {
    const { source } = this;
    if (source.isStopped) return this.#awaitStopped();
    return { ...this.#update(source, { hosts: [] }, `stopping in ${source.clusterName}`), isDelayed: true };
  }

  /** Host by host: stops in the source, waits for the end of the containers, starts in the target, waits for the tasks. */
  handOver({ isFirstHostOnly = false } = {}): Next {
    const { source, target, pair } = this;
    if (target.hosts === undefined) return this.stop();
    const all = [...new Set(this.#layout)];
    const remaining = source.hosts ?? all;
    const vacated = all.filter((host) => !remaining.includes(host));
    const step = source.hosts === undefined ? this.#prepare() : (this.#awaitStopped() ?? this.#startOn(vacated));
    if (step !== undefined) return step;
    if (source.isStopped) return this.start();
    if (isFirstHostOnly && !target.isStopped) return undefined;
    // Hosts where nothing runs come first, so that the last task is not stopped while others could be started.
    const running = source.runningHosts();
    const idle = remaining.filter((host) => !running.includes(host));
    const next = pair.method === 'stop-first' ? remaining : (idle.length > 0 ? idle : remaining).slice(0, 1);
    const down = next.find((host) => source.isHostReady(host) && !target.isHostReady(host));
    if (down !== undefined)
      return waitStep(pair.name, `waiting for ${down}, which is not ready in ${target.clusterName}`);
    const closed = next.find(
      (host) => target.isHostReady(host) && nodeOfHost(target.cluster, host)?.Spec?.Availability !== 'active',
    );
    if (closed !== undefined)
      return waitStep(
        pair.name,
        `waiting for ${closed}, which accepts no tasks in ${target.clusterName}: ${target.side} node update --availability active ${closed}`,
      );
    const hosts = remaining.filter((host) => !next.includes(host));
    const text = `stopping in ${source.clusterName}${next.length > 0 ? ` on ${next.join(', ')}` : ''}`;
    return { ...this.#update(source, { hosts }, text), isDelayed: !target.isStopped };
  }

  /** Both records have the same layout before a task stops, so that the direction can change at any time. */
  #prepare(): Next {
    const { source, target, pair } = this;
    const obstacle = obstacleToMove(pair, source, this.now);
    if (obstacle !== undefined) return obstacle;
    return isDeepStrictEqual(target.record?.layout, this.#layout) ? undefined : this.#update(target, {});
  }

  #awaitStopped(): Next {
    const { source, pair } = this;
    const active = source.activeTasks(this.now).filter((task) => !source.hosts?.includes(source.hostOf(task)));
    const reachable = active.filter((task) => isNodeReady(source.nodeOf(task)));
    if (reachable.length === 0) return active.length > 0 ? awaitLostTasks(pair, source, this.now) : undefined;
    const kept = reachable.find(
      ({ DesiredState, Status }) => DesiredState === 'running' && Status?.State === 'running',
    );
    // Shoal keeps a replica running for as long as its successor has no node.
    if (kept?.ID && source.side === 'shoal' && source.spec.Mode?.Replicated && !source.isStopped)
      return { kind: 'stop-task', subject: pair.name, text: '', deployment: source, taskID: kept.ID };
    return waitStep(pair.name, `waiting for its tasks in ${source.clusterName} to stop`);
  }

  /** Which of the hosts that the source has left the target may use next. */
  #nextHosts(vacated: readonly string[]): string[] {
    const { target } = this;
    const closed = this.#layout.filter((host) => !target.hosts?.includes(host));
    if (!namesDataBySlot(target.spec)) return vacated.filter((host) => closed.includes(host));
    // A new task gets the lowest free slot: hosts follow in the order of their slots, each once the one before has its task.
    const placed = target.activeTasks(this.now).map((task) => target.hostOf(task));
    if (target.hosts?.some((host) => target.isHostReady(host) && !placed.includes(host))) return [];
    return vacated.filter((host) => host === closed[0]);
  }

  #startOn(vacated: readonly string[]): Next {
    const { source, target, pair } = this;
    const added = this.#nextHosts(vacated);
    const hosts = [...(target.hosts ?? []), ...added];
    if (added.length > 0) {
      const text = `starting in ${target.clusterName} on ${added.join(', ')}`;
      return this.#update(target, { hosts, takesPorts: this.#needsPorts || undefined }, text);
    }
    // Without the limit, a task whose host is down would start elsewhere, without its data.
    const isAwaited = (host: string) =>
      target.isHostReady(host) || (isExclusive(pair) && [source, target].every((one) => nodeOfHost(one.cluster, host)));
    const awaited = this.#layout.filter((host) => hosts.includes(host) && isAwaited(host));
    const down = awaited.find((host) => !target.isHostReady(host));
    return down === undefined ? this.#awaitCount(awaited.length) : awaitHost(target, down);
  }

  #awaitCount(expected: number): Next {
    const { name, clusterName, errorSuffix } = this.target;
    const running = this.target.runningHosts().length;
    if (running >= expected) return undefined;
    return waitStep(name, `${running} of ${expected} tasks run in ${clusterName}${errorSuffix}`);
  }

  #update(deployment: Deployment, changes: Partial<TakeoverRecord>, text = ''): TakeoverStep {
    const record = {
      ...deployment.record,
      to: this.target.side,
      layout: this.#layout,
      ...recordOfMethod(this.pair),
      ...changes,
    };
    const recorded = recordedSpec(deployment.spec, record);
    if (record.hosts === undefined) return updateStep(deployment, recorded, text);
    const spec = limitedSpec(recorded, this.#limit(deployment, record.hosts));
    // Shoal listens on the published ports of a service without tasks too.
    if (deployment.side === 'shoal' && record.to === 'docker' && record.hosts.length === 0)
      spec.EndpointSpec = { ...spec.EndpointSpec, Ports: [] };
    return updateStep(deployment, spec, text);
  }

  #limit(deployment: Deployment, hosts: readonly string[]): PlacementLimit {
    if (hosts.length === 0) return nowhere;
    const { cluster, service, spec, side } = deployment;
    const others = cluster.nodes.filter(({ Description }) => !hosts.includes(Description?.Hostname ?? ''));
    const constraints = others.map(({ ID }) => `node.id!=${ID}`);
    const counts = hosts.map((host) => this.#layout.filter((one) => one === host).length);
    // Scaling down would let the source choose which tasks stop. Their successors find no room instead.
    if (deployment === this.source)
      return {
        constraints,
        replicas: service.Spec?.Mode?.Replicated?.Replicas ?? 0,
        replicasPerNode: Math.min(...counts),
      };
    // Shoal knows on which host each slot has its volumes. Otherwise slots are filled in order, which is that of the layout.
    const allSlots = side === 'shoal' && localVolumes(spec).length > 0 ? this.#layout.length : 0;
    const replicas = allSlots || counts.reduce((sum, count) => sum + count);
    return { constraints, replicas, replicasPerNode: Math.max(...counts) };
  }
}

/** How many of the tasks of a layout can be expected to run: those of a host that is down may have no other place. */
export function expectedTasks(deployment: Deployment, layout: readonly string[]): number {
  const possible = layout.filter((host) => deployment.isHostReady(host)).length;
  const replicas = deployment.spec.Mode?.Replicated?.Replicas;
  return replicas === undefined ? possible : Math.min(replicas, layout.length, Math.max(1, possible));
}

/** Why the first task of a service must not be stopped yet. */
export function obstacleToMove(pair: ServicePair, source: Deployment, now: number): Next {
  if (pair.method === 'job' || pair.method === 'cronjob') {
    const isRunning = source.activeTasks(now).some((task) => isNodeReady(source.nodeOf(task)));
    return isRunning ? waitStep(pair.name, `waiting for the job to finish in ${source.clusterName}`) : undefined;
  }
  // With a limit, all outdated tasks would be replaced at once.
  if (
    (pair.method === 'ports' || pair.method === 'data') &&
    source.unfinishedUpdate === 'running' &&
    source.runningHosts().length > 1
  )
    return waitStep(pair.name, `waiting for its update to finish in ${source.clusterName}`);
  return awaitLostTasks(pair, source, now);
}

function awaitLostTasks(pair: ServicePair, source: Deployment, now: number): Next {
  const lost = source.activeTasks(now).find((task) => !isNodeReady(source.nodeOf(task)));
  return lost !== undefined && isExclusive(pair) ? awaitHost(source, source.hostOf(lost)) : undefined;
}

function awaitHost({ name, side, cluster, clusterName }: Deployment, host: string): TakeoverStep {
  // Neither cluster removes a manager, not even with --force.
  const demote = nodeOfHost(cluster, host)?.Spec?.Role === 'manager' ? `${side} node demote ${host} && ` : '';
  const flags = side === 'shoal' ? '--force --accept-data-loss' : '--force';
  return waitStep(
    name,
    `waiting for ${host}, which is down in ${clusterName} and has its data. If the machine is lost: ${demote}${side} node rm ${flags} ${host}`,
  );
}
