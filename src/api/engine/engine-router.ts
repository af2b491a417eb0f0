import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { taskIDInName } from '../../model/task/task-names.js';
import type { Task } from '../../model/types.js';
import type { Commit } from '../../store/view.js';
import type { Backend, ManagerBackend } from '../backend.js';
import { decodeSegments } from '../http/request-path.js';
import { ClusterBridges } from './cluster-bridges.js';
import { type Connect, getJSON } from './engine-request.js';
import { EngineVersion } from './engine-version.js';
import { EngineWatch } from './engine-watch.js';
import { KeepAliveAgent } from './keep-alive-agent.js';

// Requests that go to a Docker Engine: this file picks the engine (this node's own, or that of a task's node), proxy.ts and upgrade.ts forward
// the request and its response, engine-request.ts sends the API's own requests.

/** An engine that a request may go to. */
export interface EngineConnections {
  /** Empty for this node's own engine. */
  nodeID: string;
  connect: Connect;
  /** For streaming responses and upgraded connections: read in large pieces. */
  connectBuffered: Connect;
  /** For short requests: connections are reused. */
  keepAlive: KeepAliveAgent;
  version: EngineVersion;
  bridges: ClusterBridges;
  watch: EngineWatch;
}

/** Exec ids do not tell which engine created them, so the latest ones are remembered with their engine. */
const execsMax = 10_000;
/** Number of engines that are asked concurrently about an exec of unknown origin. */
const concurrentLookupsMax = 32;
/** Once one engine has claimed the exec: how long the others have to do so, too. */
const remoteLookup_ms = 1_000;
/** How long this node's engine has to respond when another node reports the container: a hanging engine must not block requests to others. */
const localLookup_ms = 1_000;
/** A container id or its prefix of at least 12 characters, as `docker ps` shows it. A shorter one may mean a container of this node. */
const shortID = /^[0-9a-f]{12,64}$/;

/** The container of a task, by the engine's id; undefined while there is none. */
function containerOf(task: Task | undefined): string | undefined {
  const id = task?.Status?.ContainerStatus?.ContainerID ?? '';
  return /^[0-9a-f]{64}$/.test(id) ? id : undefined;
}

/** The tasks that report a container as theirs. */
function claimingTasks(claims: string | ReadonlySet<string> = new Set()): Iterable<string> {
  return typeof claims === 'string' ? [claims] : claims;
}

function openConnections(nodeID: string, connect: Connect, streams: Connect, clock: Clock): EngineConnections {
  const version = new EngineVersion(connect, clock);
  const keepAlive = new KeepAliveAgent(connect);
  const watch = new EngineWatch(connect, clock, nodeID);
  return {
    nodeID,
    connect,
    connectBuffered: streams,
    keepAlive,
    version,
    watch,
    bridges: new ClusterBridges(keepAlive),
  };
}

/**
 * Determines which engine a request is for: this node's own, except for containers of tasks on other nodes. A manager reaches those through the
 * engine tunnel, so that `inspect`, `logs` and `exec` work on any manager.
 */
export class EngineRouter {
  readonly local: EngineConnections;
  private readonly remote = new Map<string, EngineConnections>();
  private readonly nodeOfExec = new Map<string, string>();
  /** As reported by nodes. If tasks of two nodes claim the same container, one report is false, so requests for that id are routed to neither. */
  private readonly tasksOfContainer = new Map<string, string | Set<string>>(); // a set where there are several
  private readonly nodeOfTask = new Map<string, string>();
  private manager: ManagerBackend | undefined;
  private indexReady: Promise<void> = Promise.resolve();
  private unwatch: (() => void) | undefined;

  constructor(
    private readonly backend: Backend,
    private readonly clock: Clock,
  ) {
    this.local = openConnections(
      '',
      () => backend.connectEngine(),
      () => backend.connectEngineBuffered(),
      clock,
    );
  }

  /** Closes the connections to engines and clears the index. */
  close(): void {
    for (const engine of [this.local, ...this.remote.values()]) engine.keepAlive.destroy();
    this.clearIndex();
  }

  private clearIndex(): void {
    this.unwatch?.();
    this.manager = undefined;
    for (const known of [this.remote, this.tasksOfContainer, this.nodeOfTask, this.nodeOfExec]) known.clear();
  }

  /**
   * Resolves once the index of containers matches the state of this node's manager. The index is maintained only from the first request on, since
   * that costs time with each task.
   */
  private syncIndex(): Promise<void> {
    const manager = this.backend.manager();
    if (manager !== this.manager) {
      this.clearIndex();
      this.manager = manager;
      this.indexReady = manager === undefined ? Promise.resolve() : this.buildIndex(manager);
    }
    return this.indexReady;
  }

  private async buildIndex(manager: ManagerBackend): Promise<void> {
    this.unwatch = manager.watch((commit) => this.updateIndex(commit));
    try {
      for (const task of (await manager.read()).list('Task')) if (this.manager === manager) this.indexTask(task);
    } catch {
      if (this.manager === manager) this.clearIndex(); // no leader yet: the next request tries again
    }
  }

  /** The engine that has the object in the request's path; this node's own engine if the object is unknown. */
  async engineFor(path: string): Promise<EngineConnections> {
    const [kind, reference = ''] = decodeSegments(path);
    if (kind !== 'containers' && kind !== 'exec') return this.local;
    await this.syncIndex();
    if (kind === 'exec') return this.engineOfExec(reference);
    const node = this.nodeOfContainer(reference);
    if (node === '') return this.local;
    // The id comes from another node's report. If this node's engine has the container, that report is false.
    const isLocal =
      shortID.test(reference) && (await this.hasObject(this.local, `/containers/${reference}/json`, localLookup_ms));
    return isLocal ? this.local : this.engineOfNode(node);
  }

  async engineOf(nodeID: string): Promise<EngineConnections> {
    if (nodeID === this.backend.local().nodeID) return this.local;
    await this.syncIndex();
    return this.engineOfNode(nodeID);
  }

  /**
   * The engine that created an exec. If it was created through another manager, all nodes with tasks are asked. If two of them claim it, one is lying
   * to get the exec's input, so neither is used.
   */
  private async engineOfExec(id: string): Promise<EngineConnections> {
    const known = this.nodeOfExec.get(id);
    if (known !== undefined) return known === '' ? this.local : this.engineOfNode(known);
    const others = new Set(this.nodeOfTask.values());
    others.delete(this.backend.local().nodeID);
    if (others.size === 0 || !/^[0-9a-f]{64}$/.test(id)) return this.local;
    if (await this.hasObject(this.local, `/exec/${id}/json`)) return this.local;
    const [claimant, second] = await this.enginesClaimingExec(id, others);
    if (claimant === undefined || second !== undefined) return this.local;
    this.rememberExec(id, claimant);
    return claimant;
  }

  /** The engines that claim the exec. After the first claim, the others have `remoteLookup_ms` to respond. */
  private async enginesClaimingExec(id: string, nodes: ReadonlySet<string>): Promise<EngineConnections[]> {
    const limiter = new Limiter(concurrentLookupsMax);
    const claimants: EngineConnections[] = [];
    const { promise: isDue, resolve } = Promise.withResolvers<void>();
    let timer: NodeJS.Timeout | undefined;
    const lookups = [...nodes].map(async (nodeID) => {
      const engine = this.engineOfNode(nodeID);
      if (!(await limiter.run(() => this.hasObject(engine, `/exec/${id}/json`)))) return;
      claimants.push(engine);
      timer ??= setTimeout(resolve, remoteLookup_ms);
    });
    await Promise.race([Promise.all(lookups), isDue]);
    clearTimeout(timer);
    return claimants;
  }

  /** Whether the engine has an object at the path. */
  private async hasObject(engine: EngineConnections, path: string, timeout_ms?: number): Promise<boolean> {
    try {
      return (await getJSON(engine.connect, path, timeout_ms)).response.statusCode === 200;
    } catch {
      return false;
    }
  }

  /** Remembers which engine created an exec. */
  rememberExec(id: string, engine: EngineConnections): void {
    this.nodeOfExec.set(id, engine.nodeID);
    if (this.nodeOfExec.size > execsMax) this.nodeOfExec.delete(this.nodeOfExec.keys().next().value!);
  }

  private engineOfNode(nodeID: string): EngineConnections {
    return this.remote.getOrInsertComputed(nodeID, () => {
      const connect: Connect = async () => {
        const manager = this.manager;
        const node = manager && (await manager.read()).get('Node', nodeID);
        if (!manager || !node) throw new Error(`node ${nodeID} is no longer in the cluster`);
        return manager.nodes.connectEngineOf(node);
      };
      return openConnections(nodeID, connect, connect, this.clock); // the tunnel's other end reads in large pieces
    });
  }

  /** The other node that has a task's container, by the container's id (or the beginning of it) or its name. */
  private nodeOfContainer(reference: string): string {
    const task = this.taskOfContainer(reference) ?? taskIDInName(reference);
    const node = this.nodeOfTask.get(task) ?? '';
    return node === this.backend.local().nodeID ? '' : node;
  }

  private taskOfContainer(reference: string): string | undefined {
    if (!shortID.test(reference)) return undefined;
    const tasks = new Set(claimingTasks(this.tasksOfContainer.get(reference)));
    if (tasks.size === 0) {
      for (const [container, claims] of this.tasksOfContainer) {
        if (container.startsWith(reference)) for (const task of claimingTasks(claims)) tasks.add(task);
      }
    }
    const nodes = new Set([...tasks].map((task) => this.nodeOfTask.get(task)));
    return nodes.size === 1 ? [...tasks][0] : undefined;
  }

  private updateIndex(commit: Commit): void {
    for (const { kind, before, after } of commit.changes) {
      if (kind !== 'Task') continue;
      const [was, is] = [before as Task | undefined, after as Task | undefined];
      if (containerOf(was) === containerOf(is) && was?.NodeID === is?.NodeID) continue;
      if (was !== undefined) this.unindexTask(was);
      if (is !== undefined) this.indexTask(is);
    }
  }

  private indexTask(task: Task): void {
    const container = containerOf(task);
    if (container === undefined) return;
    const claims = this.tasksOfContainer.get(container) ?? task.ID;
    if (claims instanceof Set) claims.add(task.ID);
    else this.tasksOfContainer.set(container, claims === task.ID ? claims : new Set([claims, task.ID]));
    this.nodeOfTask.set(task.ID, task.NodeID);
  }

  private unindexTask(task: Task): void {
    const container = containerOf(task) ?? '';
    const claims = this.tasksOfContainer.get(container);
    if (claims instanceof Set) claims.delete(task.ID);
    if (claims === task.ID || (claims instanceof Set && claims.size === 0)) this.tasksOfContainer.delete(container);
    this.nodeOfTask.delete(task.ID);
  }
}
