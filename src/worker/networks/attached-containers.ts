import { timestamp } from '../../model/async/clock.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { addressPart, looksLikeIPv6 } from '../../model/network/ip.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import type { Runtime } from '../../model/runtime.js';
import { isFinal } from '../../model/task/task-states.js';
import type { AttachNetworkRequestInit, Network, Task, TaskStatus } from '../../model/types.js';
import { directTaskAddress } from '../../network/routes/network-table.js';
import { labelNames } from '../container/labels.js';
import type { Container, ContainerEvent, ContainerNetwork, ContainerSummary } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import { EngineMonitor } from '../engine/engine-monitor.js';
import { initialStatus } from '../tasks/task-status.js';
import { nameserversLabel, networkLabel } from './network-labels.js';
import type { NodeNetworks } from './node-networks.js';

export interface AttachedContainersOptions extends Runtime {
  nodeID: string;
  engine: Engine;
  networks: NodeNetworks;
  /** Requests an address from the managers: Dispatcher.AttachNetwork. */
  attach(request: AttachNetworkRequestInit): Promise<Task>;
  reportStatus(taskID: string, status: TaskStatus): void;
}

/** Delay before a stopped container is examined: if it is being restarted, it runs again by then. */
const restartGrace_ms = 300;
/** How long a starting container waits for its previous address to be released. */
const addressReuseTimeout_ms = 5_000;
const addressReuseInterval_ms = 50;

/**
 * Tracks unmanaged containers on overlay networks (decision 32). The managers represent each by a task that holds its address. This class
 * keeps containers and tasks consistent: it reports ended containers, and requests addresses for containers that were connected without
 * one. The engine is the source of truth for containers, the managers for tasks; nothing else is stored.
 */
export class AttachedContainers {
  private readonly tasks = new Map<string, Task>();
  /** Last reported status by task. */
  private readonly statuses = new Map<string, TaskStatus>();
  /** Containers that are not part of a service's task, by id; undefined before the first list. */
  private containers: Map<string, ContainerSummary> | undefined;
  /** Network ids in the cluster, by the engine's network ids. */
  private bridges: ReadonlyMap<string, string> = new Map();
  /** Number of changes in progress by container. Until they are done, its state must not be reported. */
  private readonly changing = new Map<string, number>();
  private readonly adopting = new Set<string>();
  private monitor: EngineMonitor | undefined;
  private readonly cancels = new Map<string, () => void>();
  private isStopped = false;
  /** Whether the last list could not be handled. */
  private hasFailed = false;

  constructor(private readonly options: AttachedContainersOptions) {
    options.networks.onBridges = () => this.startMonitor();
    options.networks.whileChanging = (id, work) => this.whileChanging(id, work);
  }

  // ---------------------------------------------------------------- tasks

  assignTask(task: Task, isFull: boolean): void {
    this.startMonitor();
    this.tasks.set(task.ID, task);
    const reported = this.statuses.get(task.ID);
    if (isFull && reported !== undefined && reported.State !== task.Status?.State)
      this.options.reportStatus(task.ID, reported);
    this.updateStatus(task);
  }

  releaseTask(taskID: string): void {
    const task = this.tasks.get(taskID);
    if (task === undefined) return;
    this.tasks.delete(taskID);
    this.statuses.delete(taskID);
    this.options.networks.releaseTask(taskID);
    this.refreshLater(containerIDOf(task)); // it may run again
  }

  keepOnly(assigned: ReadonlySet<string>): void {
    for (const id of [...this.tasks.keys()]) if (!assigned.has(id)) this.releaseTask(id);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    for (const cancel of this.cancels.values()) cancel();
    await this.monitor?.stop();
  }

  // ---------------------------------------------------------------- changes to containers

  /** Runs `work`, which changes the container, without reporting intermediate states. */
  async whileChanging(id: string, work: () => Promise<void>): Promise<void> {
    this.startMonitor();
    this.changing.set(id, (this.changing.get(id) ?? 0) + 1);
    try {
      await work();
    } finally {
      const left = (this.changing.get(id) ?? 1) - 1;
      if (left > 0) this.changing.set(id, left);
      else this.changing.delete(id);
      await this.refresh(id);
    }
  }

  /**
   * Requests the container's task from the managers. If they answer with one that was just reported as ended, it waits for its removal.
   * Throws the managers' errors.
   */
  async taskFor(container: Container, network: Network, endpoint: ContainerNetwork): Promise<Task> {
    const { attach, clock } = this.options;
    const end_ms = clock.monotonic() + addressReuseTimeout_ms;
    const request = requestFor(container, network.ID, endpoint);
    for (;;) {
      const task = await attach(request);
      if (!isFinal(this.statuses.get(task.ID)?.State ?? '')) {
        this.tasks.set(task.ID, task);
        return task;
      }
      if (clock.monotonic() > end_ms)
        throw new ShoalError('unavailable', 'its previous address has not been released yet');
      await new Promise<void>((resolve) => clock.after(addressReuseInterval_ms, resolve));
    }
  }

  // ---------------------------------------------------------------- the engine

  /** Called for the first overlay network on this node: before that there is nothing to monitor. */
  private startMonitor(): void {
    if (this.monitor !== undefined || this.isStopped) return;
    const { engine, clock, random, log } = this.options;
    this.monitor = new EngineMonitor({
      engine,
      labels: {},
      isPingedElsewhere: true, // by the Agent
      // The stream has no events of networks.
      needsList: () => this.containers?.size !== 0 || this.tasks.size > 0 || this.hasFailed,
      clock,
      random,
      log,
      onInfo: ({ version }) => {
        this.options.networks.engineVersion = version;
      },
      onEvent: (event) => this.handleEvent(event),
      onContainers: (containers) => void this.handleContainers(containers),
      onDown: () => {
        this.containers = undefined;
      },
      onError: () => {},
    });
  }

  private handleEvent({ id, kind, labels }: ContainerEvent): void {
    if (kind !== 'health' && kind !== 'kill' && !isOfTask({ labels })) this.refreshLater(id);
  }

  private refreshLater(id: string): void {
    if (this.cancels.has(id) || this.isStopped) return;
    const cancel = this.options.clock.after(restartGrace_ms, () => {
      this.cancels.delete(id);
      void this.refresh(id);
    });
    this.cancels.set(id, cancel);
  }

  private async handleContainers(listed: readonly ContainerSummary[]): Promise<void> {
    const { engine, networks } = this.options;
    this.hasFailed = false;
    try {
      const containers = (await networks.replaceIsolated()) ? await engine.list({}) : listed;
      await this.findBridges();
      this.containers = new Map(containers.filter((one) => !isOfTask(one)).map((one) => [one.id, one]));
      for (const task of this.tasks.values()) this.updateStatus(task);
      for (const container of this.containers.values()) await this.adopt(container);
      await networks.containerResolvers.updateAll(containers, this.bridges);
    } catch (error) {
      this.hasFailed = true;
      this.options.log.debug('could not inspect the containers on overlay networks', { reason: messageOf(error) });
    }
  }

  /** Inspects one container and updates its tasks. Never rejects. */
  async refresh(id: string): Promise<void> {
    if (this.containers === undefined || this.isStopped) return;
    try {
      const container = await this.options.engine.inspect(id);
      await this.findBridges();
      if (container === undefined) {
        this.containers.delete(id);
        this.options.networks.removeUnusedLater();
      } else this.containers.set(id, container);
      for (const task of this.tasks.values()) if (containerIDOf(task) === id) this.updateStatus(task);
      if (container !== undefined) await this.adopt(container);
      await this.options.networks.containerResolvers.update(id, container, this.bridges);
    } catch (error) {
      this.options.log.debug('could not inspect a container', { container: id, reason: messageOf(error) });
    }
  }

  private async findBridges(): Promise<void> {
    const bridges = await this.options.engine.networks(networkLabel);
    this.bridges = new Map(bridges.map(({ id, labels }) => [id, labels[networkLabel] ?? '']));
  }

  // ---------------------------------------------------------------- comparing tasks with containers

  /** Reports the state of the task's container, if it changed. */
  private updateStatus(task: Task): void {
    const id = containerIDOf(task);
    const [attachment] = task.NetworksAttachments;
    if (attachment === undefined) return; // the managers have not assigned an address yet
    if (this.containers === undefined || this.changing.has(id)) return;
    const container = this.containers.get(id);
    const endpoint = container?.networks.find((one) => this.bridges.get(one.id) === attachment.Network?.ID);
    const assigned = attachment.Addresses.map(addressPart);
    const isIts = (address: string) => (looksLikeIPv6(address) ? endpoint?.address6 : endpoint?.address) === address;
    const isConnected = container?.phase === 'running' && assigned.length > 0 && assigned.every(isIts);
    this.report(task, isConnected ? 'running' : 'complete', assigned);
  }

  private report(task: Task, State: 'running' | 'complete', assigned: readonly string[]): void {
    const before = this.statuses.get(task.ID)?.State ?? task.Status?.State ?? '';
    if (before === State || isFinal(before)) return;
    const current = State === 'running' ? assigned : [];
    const Addresses = current.map(directTaskAddress);
    const status: TaskStatus = {
      ...initialStatus,
      Timestamp: timestamp(this.options.clock),
      State,
      Message: State === 'running' ? 'started' : 'finished',
      Addresses,
      AppliedBy: this.options.nodeID,
    };
    this.statuses.set(task.ID, status);
    this.options.reportStatus(task.ID, status);
  }

  /**
   * Requests an address for a container that was connected without the daemon. If the managers refuse the address that it has, it is
   * disconnected.
   */
  private async adopt(container: ContainerSummary): Promise<void> {
    const { attach, engine, networks, log } = this.options;
    if (container.phase !== 'running' || isOfTask(container)) return;
    for (const { id, address } of container.networks) {
      const network = networks.find(this.bridges.get(id) ?? '');
      if (network === undefined || isPerNode(network) || address === '' || this.hasTask(container.id, network.ID))
        continue;
      this.adopting.add(container.id);
      try {
        const inspected = await engine.inspect(container.id); // lists do not contain aliases
        const endpoint = inspected?.networks.find((one) => one.id === id);
        if (inspected === undefined || endpoint === undefined || endpoint.address === '') continue;
        const task = await attach(
          requestFor(inspected, network.ID, {
            ...endpoint,
            requestedAddress: endpoint.address,
            requestedAddress6: endpoint.address6,
          }),
        );
        log.info('container attached to an overlay network', {
          container: container.name,
          network: network.Spec?.Name,
        });
        this.assignTask(task, false);
      } catch (error) {
        const isRefusal = error instanceof ShoalError && rejectionCodes.has(error.code);
        if (!isRefusal) throw error;
        log.warn('disconnecting a container from an overlay network: its address is not available', {
          container: container.name,
          network: network.Spec?.Name,
          address,
          reason: error.message,
        });
        await engine.disconnectNetwork(id, container.id);
      } finally {
        this.adopting.delete(container.id);
      }
    }
  }

  private hasTask(containerID: string, networkID: string): boolean {
    if (this.changing.has(containerID) || this.adopting.has(containerID)) return true;
    return [...this.tasks.values()].some(
      (task) => containerIDOf(task) === containerID && task.Spec?.Networks[0]?.Target === networkID,
    );
  }
}

/** The managers refuse the address for good. Other errors may pass. */
const rejectionCodes: ReadonlySet<string> = new Set([
  'forbidden',
  'not-found',
  'failed-precondition',
  'invalid-argument',
]);

/** Names that the managers accept; the engine accepts more. */
const validName = /^[\x21-\x7e]+$/;

function requestFor(
  container: Pick<Container, 'id' | 'name' | 'labels' | 'hostname'>,
  NetworkID: string,
  { requestedAddress, requestedAddress6, aliases }: ContainerNetwork,
): AttachNetworkRequestInit {
  const isOwn = (name: string) => !container.id.startsWith(name); // the engine adds the short id, which is known anyway
  return {
    NetworkID,
    ContainerID: container.id,
    ContainerName: container.name,
    Hostname: isOwn(container.hostname) && validName.test(container.hostname) ? container.hostname : '',
    Aliases: aliases.filter(isOwn),
    Nameservers: (container.labels[nameserversLabel] ?? '').split(' ').filter((one) => one !== ''),
    Address: requestedAddress,
    Address6: requestedAddress6,
  };
}

function containerIDOf(task: Task): string {
  return task.Spec?.NetworkAttachmentSpec?.ContainerID ?? '';
}

/** Whether the container belongs to a task of a service. */
export function isOfTask({ labels }: Pick<ContainerSummary, 'labels'>): boolean {
  return labels[labelNames.taskID] !== undefined;
}
