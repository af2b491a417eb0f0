// A node as a worker. In: assignments and routes from a manager. Out: containers on the local engine, load balancing of their ports, and status
// reports to the manager.
//
//   session/    the connection to a manager
//   tasks/      agent.ts keeps a task-controller.ts per assigned task, which creates, starts, watches and removes its container
//   container/  the options of a task's container: container-config.ts
//   secrets/    secrets and configs as files of a container
//   networks/   overlay networks on this node
//   images/     images from and for other nodes
//   volumes/    the report of the engine's volumes
//   engine/     calls to the Docker Engine

import { timestamp } from '../model/async/clock.js';
import { complete } from '../model/encoding/codec.js';
import { messageOf, ShoalError } from '../model/errors.js';
import { hostPart } from '../model/network/ip.js';
import type { NetworkCheckResult } from '../model/network/network-check.js';
import { resourceKind } from '../model/node/generic-resources.js';
import { runtimeOf } from '../model/runtime.js';
import type { LocalStatus } from '../model/status/local-status.js';
import type { Assignments, HelloInit, NodeDescription, PeerTasksHandlers } from '../model/types.js';
import { DataPlaneSync } from '../network/data-plane-sync.js';
import { DiskWatch } from './disk-watch.js';
import { localStatus, type Outage } from './local-status.js';
import { NodeNetworks } from './networks/node-networks.js';
import type { UnmanagedContainers } from './networks/unmanaged-containers.js';
import { ManagerSession } from './session/session.js';
import { Agent } from './tasks/agent.js';
import { awaitProxiedTasks } from './tasks/proxied-tasks.js';
import { NodeVolumes } from './volumes/node-volumes.js';
import type { NodeWorkerOptions } from './worker-options.js';

// Three heartbeats: as long as a silent node keeps its tasks.
const engineErrorDelay_ms = 3_000;

/** Runs the worker part of a node, which managers have too. */
export class NodeWorker {
  readonly #options: NodeWorkerOptions;
  readonly #agent: Agent;
  readonly #session: ManagerSession;
  readonly #dataPlaneSync: DataPlaneSync;
  readonly #networks: NodeNetworks;
  readonly #volumes: NodeVolumes;
  readonly #disks: DiskWatch | undefined;
  #cancelEngineReport: () => void = () => {};
  readonly #stopWatching: () => void;
  #hasConnected = false;
  #outage: Outage | undefined;
  #stopReason = '';
  #managers: readonly string[];

  /** Connects to the known managers and carries out what they assign. */
  constructor(options: NodeWorkerOptions) {
    this.#options = options;
    const { node, events } = options;
    this.#outage = { since: timestamp(options.clock), reason: '' };
    this.#managers = options.managers.map(({ Addr }) => Addr);
    this.#networks = new NodeNetworks({
      nodeID: node.id,
      localAddress: node.localDataPathAddress,
      engine: options.engine,
      kernel: options.kernel,
      hostNetwork: options.hostNetwork,
      managers: () => this.#managers.map(hostPart),
      ...runtimeOf(options, 'networks'),
    });
    this.#volumes = new NodeVolumes({
      nodeID: node.id,
      engine: options.engine.volumes,
      onChange: () => this.#reportVolumes(),
      ...runtimeOf(options, 'volumes'),
    });
    const engineDirectory = () => this.#agent.engineDirectory;
    const relieve = async () => this.#agent.features.find((feature) => feature.relieveDisk)?.relieveDisk?.();
    const watching = { engineDirectory, relieve, onChange: () => this.#reportNode(), ...runtimeOf(options, 'disks') };
    this.#disks = options.disks && new DiskWatch({ ...options.disks, ...watching });
    this.#agent = new Agent({
      engine: options.engine,
      node: {
        ...node,
        sockets: options.sockets,
        descriptorLimit: options.descriptorLimit,
        acceptsTunnelTraffic: options.acceptsTunnelTraffic,
        balancesInKernel: options.balancesInKernel ?? false,
        publishAddress: options.publishAddress ?? '',
        publicPorts: options.publicPorts ?? '',
      },
      ...runtimeOf(options, 'agent'),
      report: (reports) => {
        for (const { status } of reports) for (const watch of [this.#disks, this.#volumes]) watch?.recordStatus(status);
        if (this.#outage === undefined) this.#session.report(reports);
      },
      tmpfsDirectory: options.tmpfsDirectory,
      networks: this.#networks,
      images: options.images,
      volumes: this.#volumes,
      features: options.features,
      host: options.host,
      portProbe: options.portProbe,
      send: (message) => this.#session.send(message),
      attachNetwork: (request) => this.#session.attachNetwork(request),
    });
    this.#dataPlaneSync = new DataPlaneSync({
      plane: options.dataPlane,
      entrance: options.httpEntrance,
      taskPorts: this.#agent.ports,
      networks: this.#networks,
      peers: options.peers,
      ...runtimeOf(options, 'plane'),
      applied: (revision, busy) => this.#session.routesApplied(revision, busy),
    });
    this.#session = new ManagerSession({
      self: node.id,
      managers: options.managers.map(({ NodeID, Addr }) => ({ nodeID: NodeID, address: Addr })),
      connect: options.connect,
      hello: () => this.#hello(),
      raftSilence_ms: options.raftSilence_ms,
      handlers: {
        onAssignments: (assignments) => {
          if (assignments.Full && this.#outage !== undefined) {
            this.#sessionChanged(true, '');
            this.#reportNode();
          }
          this.#assign(assignments);
        },
        onRoutes: (routes) => {
          if (options.rulesCheck?.admits(routes, () => this.#reportNode()) ?? true) this.#dataPlaneSync.receive(routes);
        },
        onMessage: (message) => {
          if (message.ManagerOutage) this.#sessionChanged(false, message.ManagerOutage.Reason);
          for (const feature of this.#agent.features) feature.receive?.(message);
          if (message.ImageReportRequest)
            options.imageReporter?.reportTo((ImageReport) => this.#session.send({ ImageReport }));
        },
        onManagers: ({ Managers, TrustedIDs, ValidAtIndex }) => {
          this.#managers = Managers.map(({ Addr }) => Addr);
          events.onManagers(
            Managers.map(({ NodeID, Addr }) => ({ NodeID, Addr })),
            { nodeIDs: TrustedIDs, validAtIndex: ValidAtIndex },
          );
        },
        onTrust: ({ RootCertificatesPEM, IssuerKey, ValidAtIndex }) =>
          events.onTrust(RootCertificatesPEM, IssuerKey, ValidAtIndex),
        onRole: (role) => events.onRole(role === 'manager' ? 'manager' : 'worker'),
        onRefused: (reason, { isRemoval }) => {
          events.onRejected(reason);
          if (isRemoval) this.#stopAllTasks();
        },
        onState: ({ connected, reason }) => {
          this.#sessionChanged(connected, reason);
          if (!connected) options.peers?.checkNow();
          if (!connected) return events.onDisconnected?.();
          this.#hasConnected = true;
          this.#reportVolumes();
          events.onConnected();
        },
      },
      ...runtimeOf(options, 'session'),
    });
    this.#agent.onEngineChange(() => this.#engineChanged());
    if ('epoch' in options.encryption) options.encryption.onEpoch = () => this.#reportNode();
    this.#agent.ports.onBoundChange = (ports) => void options.kernel?.closeBoundPorts(ports);
    if (options.kernel) options.kernel.tunnel.onChange = () => this.#reportNode();
    if (options.kernel) options.kernel.wireGuard.onChange = () => this.#reportNode();
    if (options.hostNetwork) options.hostNetwork.onChange = () => this.#reportNode();
    if (options.httpEntrance) options.httpEntrance.onStateChange = () => this.#reportNode();
    if (options.httpEntrance) options.httpEntrance.onWebhook = (ID) => this.#session.send({ WebhookReport: { ID } });
    this.#stopWatching = options.onTLSChange(() => {
      this.#session.retryNow();
      this.#reportNode();
    });
  }

  /** See ManagerSession. */
  managerAnnounced(nodeID: string, address: string): void {
    this.#session.managerAnnounced(nodeID, address);
  }

  /** Whether a manager has accepted the node since it started. */
  get isConnected(): boolean {
    return this.#hasConnected;
  }

  /** See Session. */
  managersMoved(addresses: readonly string[]): void {
    this.#session.managersMoved(addresses);
  }

  /** Whether a manager serves this node now. */
  get hasSession(): boolean {
    return this.#session.isOpen;
  }

  /** See Agent. */
  get taskAdoption() {
    return this.#agent.taskAdoption;
  }

  /** Whether routes from a manager were applied since the node started. */
  get hasAppliedRoutes(): boolean {
    return this.#dataPlaneSync.revision > 0;
  }

  /** See DataPlaneSync. */
  get peers() {
    return this.#dataPlaneSync.peers;
  }

  get engineDisk() {
    return this.#disks?.engineDisk;
  }

  localStatus(): LocalStatus {
    return localStatus(this.#agent, this.#outage, this.#managers, this.#options.peers?.statuses ?? []);
  }

  /** Answers peers that have no manager. */
  peerTasksHandlers(): PeerTasksHandlers {
    return this.#agent.liveTasks.handlers();
  }

  /** Without a manager the node restarts its own tasks, and asks its peers about theirs. */
  #sessionChanged(isConnected: boolean, reason: string): void {
    const before = this.#outage;
    this.#outage = isConnected ? undefined : { since: before?.since ?? timestamp(this.#options.clock), reason };
    if (isConnected) {
      this.#agent.restarter.end();
      this.#dataPlaneSync.followManagers();
    } else if (before === undefined) {
      this.#agent.restarter.begin();
      this.#dataPlaneSync.followTasks(this.#agent.liveTasks);
    }
  }

  #assign(assignments: Assignments): void {
    // First, because tasks on encrypted networks need the keys.
    if (assignments.DataPathKeys) void this.#options.kernel?.setKeys(assignments.DataPathKeys.Keys);
    this.#agent.assign(assignments);
  }

  /** Recovery is reported immediately, errors after a delay: restarting an engine must not move its tasks to other nodes. */
  #engineChanged(): void {
    this.#cancelEngineReport();
    if (this.#agent.engineError() === '') this.#reportNode();
    else this.#cancelEngineReport = this.#options.clock.after(engineErrorDelay_ms, () => this.#reportNode());
  }

  get #state() {
    return {
      EngineError: this.#stopReason || this.#agent.engineError(),
      Disks: this.#disks?.shortages ?? [],
      HasUncheckedTasks: this.#agent.hasUncheckedTasks,
    };
  }

  #reportNode(): void {
    this.#describe().then(
      (Description) => this.#session.reportNode({ Description, ...this.#state }),
      (error) => this.#options.log.warn('could not report the description of the node', { reason: messageOf(error) }),
    );
  }

  #reportVolumes(): void {
    if (this.#volumes.report !== undefined) this.#session.send({ VolumeReport: this.#volumes.report });
  }

  async #describe(): Promise<NodeDescription> {
    const description = await this.#agent.description();
    await this.#disks?.refresh();
    const { Engine, Resources } = description;
    const { genericResources: own, encryption, kernel, noTunnelReason, node, publishAddress = '' } = this.#options;
    const PublishesElsewhere = !['', '0.0.0.0', '::', node.localDataPathAddress].includes(publishAddress);
    const labels = { ...this.#options.labels, ...this.#options.rulesCheck?.labels() };
    const http = this.#options.httpEntrance?.state ?? null;
    const kinds = new Set(own.map(resourceKind));
    const others = (Resources?.GenericResources ?? []).filter((resource) => !kinds.has(resourceKind(resource)));
    return {
      ...description,
      Resources: Resources && { ...Resources, GenericResources: [...others, ...own] },
      Engine: Engine && { ...Engine, Labels: { ...Engine.Labels, ...labels } },
      TLSInfo: this.#options.tlsInfo(),
      Encryption:
        'epoch' in encryption
          ? { Epoch: encryption.epoch, UnsupportedReason: '' }
          : { Epoch: 0, UnsupportedReason: encryption.unsupportedReason },
      HostNetwork: (await this.#options.hostNetwork?.describe()) ?? null,
      WireGuard:
        kernel && !noTunnelReason
          ? { ...(await kernel.wireGuard.describe()), ...(PublishesElsewhere && { PublishesElsewhere }) }
          : { PublicKey: '', Problem: noTunnelReason ?? 'it has no tunnel', Phase: '', HeardFrom: [] },
      Tunnel: kernel?.tunnel.current ?? { Subnets: [], InUse: [], Absent: true },
      Http: http && { ...http, ...(!this.#options.acceptsTunnelTraffic && { LacksTunnel: true }) },
      Limitations: this.#options.limitations?.report(() => this.#reportNode()) ?? [],
    };
  }

  async #hello(): Promise<HelloInit> {
    const { address, clusterAddress, dataPathAddress } = this.#options.node;
    const Description = await this.#describe();
    return {
      Description,
      Addr: address,
      ClusterAddr: clusterAddress,
      DataPathAddr: dataPathAddress,
      ...this.#state,
    };
  }

  /** Containers on overlay networks that are not part of a task. */
  get unmanagedContainers(): UnmanagedContainers {
    return this.#agent.unmanagedContainers;
  }

  /**
   * Differences between the kernel's networking and the desired state. Throws `not-supported` when the agent may not configure networking.
   */
  async verifyNetworks(): Promise<NetworkCheckResult> {
    const { kernel, peers } = this.#options;
    if (kernel === undefined) {
      throw new ShoalError(
        'not-supported',
        'the daemon of this node does not run as root, so it does not configure the kernel',
      );
    }
    const { revision, latency: delays } = this.#dataPlaneSync;
    const differences = await kernel.verify();
    return { revision, differences, delays: delays.summary, unreachable: peers?.unreachable ?? [] };
  }

  /** The longest stop grace period of the tasks that have not ended; undefined if all have. */
  get remainingStopGrace_ms(): number | undefined {
    const graces = this.#agent.remainingStopGraces_ms();
    return graces.length === 0 ? undefined : Math.max(...graces);
  }

  /** See Agent. */
  saveAllFiles(): Promise<void> {
    return this.#agent.saveAllFiles();
  }

  /** After the removal from the cluster, which runs the tasks elsewhere. */
  #stopAllTasks(): void {
    this.#assign({
      Full: true,
      Tasks: [],
      RemovedTaskIDs: [],
      Secrets: [],
      RemovedSecretIDs: [],
      Configs: [],
      RemovedConfigIDs: [],
      DataPathKeys: { Keys: [] },
    });
    const nothingNewer = Number.MAX_SAFE_INTEGER;
    this.#dataPlaneSync.receive(complete('Routes', { Full: true, Revision: nothingNewer }));
  }

  /** Stops the worker. Containers keep running; published ports and networks do in a restart. `reason`: why the node's tasks must run elsewhere now. */
  async stop(how = { isRestart: false }, reason = ''): Promise<void> {
    this.#cancelEngineReport();
    if (reason !== '') {
      this.#stopReason = reason;
      this.#session.reportNode({ Description: await this.#describe(), EngineError: reason });
      await awaitProxiedTasks(this.#agent, this.#options.clock);
    }
    if (how.isRestart) await Promise.all(this.#agent.features.map((feature) => feature.prepareRestart?.()));
    this.#stopWatching();
    this.#options.limitations?.close();
    this.#volumes.stop();
    this.#disks?.stop();
    this.#options.hostNetwork?.close();
    if (how.isRestart) await this.#session.leaveOwnManager();
    this.#agent.flushReports(); // a node that leaves has waited for its tasks to end: their final states must still be sent
    if (!how.isRestart) this.#session.routesRemoved();
    this.#session.stop();
    await this.#dataPlaneSync.close();
    const { dataPlane, httpEntrance, images } = this.#options;
    await httpEntrance?.close(how); // first: its requests go through the tunnel
    await Promise.all([dataPlane.close(how), this.#networks.close(how), this.#agent.stop(), images?.close()]);
    for (const feature of this.#agent.features) await feature.close?.();
  }
}
