import { messageOf } from '../model/errors.js';
import type { LatencySummary } from '../model/network/network-check.js';
import type { Runtime } from '../model/runtime.js';
import { drainReportOf } from '../model/task/draining.js';
import type { NetworkService, Route, Routes } from '../model/types.js';
import { ClientHolds } from './client-holds.js';
import type { DataPlane, ShadowedPorts } from './data-plane.js';
import type { HttpEntrance } from './http-entrance.js';
import { SentEndpoints } from './reachability/live-endpoints.js';
import type { PeerWatch } from './reachability/peer-watch.js';
import type { OwnTasks } from './reachability/task-watch.js';
import { DeferredRoutes } from './routes/deferred-routes.js';
import { DesiredRoutes } from './routes/desired-routes.js';
import type { NetworkTopology } from './routes/network-table.js';

export interface DataPlaneSyncOptions extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  plane: DataPlane;
  /** Left out on a node that serves no HTTP routes. */
  entrance?: Pick<HttpEntrance, 'apply' | 'drainingTasks' | 'onDrained'> | undefined;
  /** Overlay networks on this node; left out on a node without them. */
  networks?: {
    /** Updates DNS records at once, even while other changes are being applied. */
    updateNames(topology: NetworkTopology): void;
    /** Resolves once the kernel is up to date, or cannot be for now. Never rejects. */
    apply(topology: NetworkTopology): Promise<void>;
  };
  /** The ports that lead to this node's tasks; left out where there are none. */
  taskPorts?: {
    /** Called before routes are applied. */
    setRoutes(routes: ReadonlyMap<string, Route>): ShadowedPorts;
    onShadowedChange: () => void;
  };
  /** Takes out the tasks of unreachable peers; closed with this. Left out: all are reachable. */
  peers?: PeerWatch | undefined;
  /**
   * The data plane has the manager's routes of `revision` or later; `drainingTaskIDs` have left rotation but still have connections.
   * Called after every change, and whenever a task has no connections left.
   */
  applied(revision: number, drainingTaskIDs: readonly string[]): void;
}

/** Pause after the data plane could not apply the routes. */
const retry_ms = 1000;
/** How long to wait for a manager that is behind the applied revision, before its routes are applied all the same. */
const catchUpTimeout_ms = 5000;

/**
 * Applies the routes that a session receives to the data plane, one change at a time. Changes that arrive meanwhile are applied together.
 *
 * A new session may be with a manager whose state is behind. Endpoints that it still names may be stopping, so its routes wait until they are no
 * older than the applied ones.
 */
export class DataPlaneSync {
  private readonly desired = new DesiredRoutes();
  private readonly deferred: DeferredRoutes;
  private desiredRevision = 0;
  /** Revision of the DNS records. */
  private namesRevision = 0;
  /** Undefined before the first change went through. */
  private appliedRevision: number | undefined;
  private hasPendingChanges = false;
  /** When the first message arrived of those that are not applied yet. */
  private receivedAt_ms = 0;
  /** From a message's arrival until it is applied on this node. */
  readonly latency = new PropagationLatency();
  private isClosed = false;
  private applying: Promise<void> | undefined;
  /** Cancels the wait for a manager to catch up, or the pause after a failure; undefined while there is neither. */
  private cancelWait: (() => void) | undefined;
  private readonly stopListening: ((() => void) | undefined)[];
  private readonly holds: Record<'routes' | 'backends', ClientHolds<Route>> & { services: ClientHolds<NetworkService> };

  constructor(private readonly options: DataPlaneSyncOptions) {
    const holds = <Item extends Route | NetworkService>() =>
      new ClientHolds<Item>(options.clock, () => this.applyAgain());
    this.holds = { routes: holds(), backends: holds(), services: holds() };
    this.deferred = new DeferredRoutes(
      options.clock,
      () => this.liveItems(),
      (messages) => this.accept(messages),
    );
    this.stopListening = [options.plane, options.entrance].map((one) => one?.onDrained(() => this.reportApplied()));
    if (options.taskPorts !== undefined) options.taskPorts.onShadowedChange = () => this.applyAgain();
    if (options.peers !== undefined) options.peers.onChange = () => this.reachabilityChanged();
  }

  /** The applied revision of the managers' state; 0 before the first. */
  get revision(): number {
    return this.appliedRevision ?? 0;
  }

  /** As the managers last sent them. */
  get peers(): NetworkTopology['peers'] {
    return this.desired.topology().peers;
  }

  /** Handles the session's messages, in order. */
  receive(message: Routes): void {
    if (!this.isClosed) this.deferred.receive(message);
  }

  private accept(messages: readonly Routes[]): void {
    for (const message of messages) {
      this.desired.applyMessage(message);
      this.desiredRevision = message.Revision;
    }
    if (!this.hasPendingChanges) this.receivedAt_ms = this.options.clock.monotonic();
    this.hasPendingChanges = true;
    this.updateNames();
    if (messages[0]?.Full || !this.isManagerBehind()) this.stopWaiting();
    this.applyPending();
  }

  /** Until `followManagers`, the routes follow what nodes report of their own tasks. */
  followTasks(own: OwnTasks): void {
    this.deferred.discard();
    const { desired } = this;
    const sent = () =>
      new SentEndpoints(
        [...desired.routes.values(), ...desired.backends.values()],
        desired.topology().services.values(),
      );
    // Before the first routes the kernel has those of the former daemon, which an empty set must not replace.
    if (this.desiredRevision > 0) this.options.peers?.watchTasks(own, sent);
  }

  followManagers(): void {
    this.options.peers?.tasks?.finish();
  }

  /** Applies no further change, and resolves once the current one is done. The data plane keeps its routes. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.deferred.discard();
    this.stopWaiting();
    for (const stop of this.stopListening) stop?.();
    this.options.peers?.close();
    for (const holds of Object.values(this.holds)) holds.close();
    await this.applying;
  }

  private updateNames(): void {
    if (this.desiredRevision < this.namesRevision) return;
    this.namesRevision = this.desiredRevision;
    const { networks, peers } = this.options;
    const topology = this.liveTopology();
    networks?.updateNames(peers?.filter.topology(topology) ?? topology);
  }

  private reachabilityChanged(): void {
    this.deferred.review();
    this.updateNames();
    this.applyAgain();
  }

  private applyAgain(): void {
    if (!this.hasPendingChanges) this.receivedAt_ms = this.options.clock.monotonic();
    this.hasPendingChanges = true;
    this.applyPending();
  }

  private applyPending(): void {
    if (!this.hasPendingChanges || this.isClosed || this.applying !== undefined) return;
    if (!this.isManagerBehind()) {
      this.startApplying();
      return;
    }
    // From the first message that was behind: a busy cluster sends many, and each would restart the wait.
    this.cancelWait ??= this.options.clock.after(catchUpTimeout_ms, () => this.startApplying());
    this.reportApplied();
  }

  /** Whether the data plane has a later revision than the manager. */
  private isManagerBehind(): boolean {
    return this.appliedRevision !== undefined && this.desiredRevision < this.appliedRevision;
  }

  private stopWaiting(): void {
    this.cancelWait?.();
    this.cancelWait = undefined;
  }

  private startApplying(): void {
    this.stopWaiting();
    this.applying ??= this.applyAll().then((done) => {
      this.applying = undefined;
      if (done) this.applyPending();
    });
  }

  /** False when it failed; it is tried again later. */
  private async applyAll(): Promise<boolean> {
    this.hasPendingChanges = false;
    const { desiredRevision: revision, receivedAt_ms } = this;
    this.namesRevision = revision;
    try {
      const { plane, entrance, networks, taskPorts, peers } = this.options;
      const sent = {
        routes: [...this.desired.routes.values()],
        backends: [...this.desired.backends.values()],
        topology: this.desired.topology(),
      };
      const live = peers?.tasks?.endpoints;
      const routes = this.holds.routes.mark(live?.routes(sent.routes) ?? sent.routes);
      const topology = this.topologyWithHolds();
      const shadowed = taskPorts?.setRoutes(this.desired.routes);
      const { http } = this.desired;
      const backends = this.holds.backends.mark(live?.routes(sent.backends) ?? sent.backends);
      const proxied = entrance && http?.settings.Role === 'proxy' ? backends : [];
      const applying = Promise.all([
        plane.apply(peers?.filter.routes(routes) ?? routes, shadowed, backends),
        networks?.apply(peers?.filter.topology(topology) ?? topology),
      ]);
      // The proxy needs the tunnel to new tasks. It must let go of the former ones even if the kernel could not be updated.
      const applyEntrance = () => entrance?.apply(http, peers?.filter.routes(proxied) ?? proxied);
      const [{ failed }] = await (entrance ? applying.finally(applyEntrance) : applying);
      peers?.follow([...sent.routes, ...(proxied.length > 0 ? sent.backends : [])], sent.topology);
      if (failed.length > 0) {
        this.options.log.warn('some routes could not be applied', {
          count: failed.length,
          failed: failed.slice(0, 10),
        });
      }
      this.appliedRevision = revision;
      this.options.limitations?.set('routes-outdated', undefined);
      this.latency.record(this.options.clock.monotonic() - receivedAt_ms);
      this.reportApplied();
      return true;
    } catch (error) {
      this.options.log.error('routes could not be applied', { revision, reason: messageOf(error) });
      this.options.limitations?.set('routes-outdated', messageOf(error));
      this.hasPendingChanges = true;
      this.stopWaiting();
      if (!this.isClosed) this.cancelWait = this.options.clock.after(retry_ms, () => this.startApplying());
      return false;
    }
  }

  private liveItems(): (Route | NetworkService)[] {
    const routes = [...this.desired.routes.values(), ...this.desired.backends.values()];
    return [
      ...(this.options.peers?.tasks?.endpoints?.routes(routes) ?? routes),
      ...this.liveTopology().services.values(),
    ];
  }

  private liveTopology(): NetworkTopology {
    const topology = this.desired.topology();
    return this.options.peers?.tasks?.endpoints?.topology(topology) ?? topology;
  }

  private topologyWithHolds(): NetworkTopology {
    const topology = this.liveTopology();
    const services = this.holds.services.mark(topology.services.values());
    if (!services.some(({ HoldsClients }) => HoldsClients)) return topology;
    return { ...topology, services: new Map(services.map((service) => [service.ID, service])) };
  }

  /** Reports the session's own revision where the applied one is later: the manager does not know that one yet. */
  private reportApplied(): void {
    if (this.appliedRevision === undefined || this.isClosed) return;
    const revision = Math.min(this.desiredRevision, this.appliedRevision);
    const { plane, entrance } = this.options;
    this.options.applied(revision, drainReportOf([...plane.drainingTasks(), ...(entrance?.drainingTasks() ?? [])]));
  }
}

/** Only the latest samples count. */
const samples_max = 256;

/** How long the latest changes took from their arrival until they were applied. */
class PropagationLatency {
  private readonly samples_ms: number[] = [];

  record(delay_ms: number): void {
    this.samples_ms.push(delay_ms);
    if (this.samples_ms.length > samples_max) this.samples_ms.shift();
  }

  /** All 0 without samples. */
  get summary(): LatencySummary {
    const sorted = [...this.samples_ms].sort((a, b) => a - b);
    return {
      count: sorted.length,
      median_ms: sorted[Math.floor(sorted.length / 2)] ?? 0,
      max_ms: sorted.at(-1) ?? 0,
    };
  }
}
