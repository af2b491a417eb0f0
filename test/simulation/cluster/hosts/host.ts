import type { Duplex } from 'node:stream';
import type { Logger } from 'winston';
import { PathReporter } from '../../../../src/features/host-paths/path-reporter.js';
import { LeaseKeeper } from '../../../../src/features/leases/node.js';
import { DataCheck } from '../../../../src/features/releases/data-check/node.js';
import { FileSaver } from '../../../../src/features/volume-data/container-files/file-saver.js';
import { VolumeWorker } from '../../../../src/features/volume-data/node.js';
import { VolumeProtection } from '../../../../src/features/volume-data/protection/volume-protection.js';
import { type LeveledStateMachine, ManagerRuntime } from '../../../../src/manager/runtime/manager-runtime.js';
import type { Clock } from '../../../../src/model/async/clock.js';
import { serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { buildLabels, newestLevel } from '../../../../src/model/feature-level.js';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { Route, TransactionInit } from '../../../../src/model/types.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import type { RaftCore } from '../../../../src/raft/core/core.js';
import type { Member, RaftNode, StateMachine } from '../../../../src/raft/node.js';
import { startRaft } from '../../../../src/raft/start-raft.js';
import { Store } from '../../../../src/store/store.js';
import { decodeTransaction, encodeTransaction } from '../../../../src/store/transaction-codec.js';
import type { View } from '../../../../src/store/view.js';
import { NodeWorker } from '../../../../src/worker/node-worker.js';
import type { NodeHost } from '../../../../src/worker/tasks/node-feature.js';
import { SimulatedDisk } from '../../../helpers/raft/simulated-disk.js';
import { SimulatedFiles } from '../../../helpers/worker/simulated-files.js';
import type { Network } from '../../raft/network.js';
import { processClock, type World } from '../../world.js';
import type { Links } from '../network/links.js';
import { Port, type Rpc } from '../network/rpc.js';
import type { SimulatedWeb } from '../network/web.js';
import type { Trace } from '../trace.js';
import type { SimulatedTraffic } from '../workload/traffic.js';
import { SimulatedDataPlane } from './data-plane.js';
import { type EngineWitness, engineFor, WatchedEngine } from './engine.js';
import { SimulatedEntrance } from './entrance.js';
import { simulatedPeerWatch } from './peer-watch.js';
import { type SimulatedServer, simulatedPortProbe } from './port-probe.js';
import { VolumeDisk } from './volume-disk.js';
import { SimulatedVolumeMachine } from './volume-machine.js';
import { simulatedProtection } from './volume-protection.js';
import { SimulatedWatchdog } from './watchdog.js';

/** What all hosts stand on. */
export interface Ground {
  world: World;
  links: Links;
  rpc: Rpc;
  trace: Trace;
  raft: Network;
  traffic: SimulatedTraffic;
  web: SimulatedWeb;
  hosts: readonly Host[];
  /** Nobody else of the cluster is known to a node that starts for the first time. */
  founders: readonly Member[];
  /** Something happened that must not. */
  failed(error: unknown): void;
  /** Between Raft and a manager's store. */
  watched(host: Host, store: LeveledStateMachine): StateMachine;
  /** Whether all managers run, and support the feature level. */
  supportsLevel(level: number): boolean;
  /** A manager serves. */
  opened(host: Host, manager: ManagerRuntime): void;
  log(host: Host, alive: () => boolean): Logger;
}

/** What the daemon of a host is while it runs. */
interface Process {
  isAlive: boolean;
  /** Somebody waits for its end. */
  onEnd?(): void;
  level: number;
  plane: SimulatedDataPlane;
  entrance: SimulatedEntrance;
  manager?: ManagerRuntime;
  worker?: NodeWorker;
  disconnect(): void;
}

const unreachable = (): never => {
  throw new ShoalError('unavailable', 'there is nothing to dial in a simulation');
};

/** As a build applies entries and snapshots that supports no more than `level`: it does not know later fields. */
function asBuildOf(level: number, store: LeveledStateMachine): LeveledStateMachine {
  if (level >= newestLevel) return store;
  return {
    get featureLevel() {
      return store.featureLevel;
    },
    apply: (index, data) => store.apply(index, encodeTransaction(decodeTransaction(Buffer.from(data)), level)),
    snapshot: () => store.snapshot(),
    restore: (index, chunks) => store.restore(index, chunks),
  };
}

/** One machine: its engine and its disk, which outlive the daemon, and the daemon while it runs. */
export class Host {
  disk = new SimulatedDisk();
  readonly engine: WatchedEngine;
  readonly volumes: VolumeDisk;
  readonly files: SimulatedFiles;
  readonly watchdog: SimulatedWatchdog;
  /** How fast its clock goes. */
  rate = 1;
  /** By how much its clock is wrong. */
  readonly error = { wall_ms: 0, monotonic_ms: 0 };
  diskDelay_ms = 2;
  logReserve_bytes = 0;
  /** Undefined: the ports of its containers are not observed. */
  server: SimulatedServer | undefined;
  /** Whether it probes its peers, and exchanges reports of tasks with them while managers are away. */
  watchesPeers = false;
  reportsLimitations = false;
  /** For the handlers of its API. */
  connectEngine = (): Promise<Duplex> => Promise.reject(new ShoalError('unavailable', 'a simulated engine has no API'));
  /** No timer of its daemon fires before this time of the world. */
  stalledUntil_ms = 0;
  process: Process | undefined;
  private known: readonly { NodeID: string; Addr: string }[];
  private isFirstStart = true;
  /** Of the former daemon, while it restarts. */
  private formerPlane: SimulatedDataPlane | undefined;
  /** The highest feature level of the installed build. A daemon that runs is of the build that was installed when it started. */
  installed = newestLevel;

  constructor(
    readonly name: string,
    public nodeID: string,
    /** 0 of one that is no manager. */
    public raftID: number,
    private readonly ground: Ground,
    witness: (host: Host) => EngineWitness,
  ) {
    const { world, founders } = ground;
    this.engine = new WatchedEngine(world, witness(this));
    this.volumes = new VolumeDisk(this.engine);
    this.files = new SimulatedFiles(this.engine);
    this.watchdog = new SimulatedWatchdog(world, this);
    this.known = founders.map(({ nodeID: NodeID, address: Addr }) => ({ NodeID, Addr }));
    this.disk.faults.delay = () => world.sleep(this.diskDelay_ms * (0.5 + world.random.below(100) / 100));
  }

  get address(): string {
    return `${this.name}:2377`;
  }

  /** What it says of where its tasks answer: m1 is 10.1.0.1, w1 10.2.0.1. Nobody connects there. */
  get ip(): string {
    return `10.${this.name.startsWith('m') ? 1 : 2}.0.${this.name.slice(1)}`;
  }

  get manager(): ManagerRuntime | undefined {
    return this.process?.manager;
  }

  get plane(): SimulatedDataPlane | undefined {
    return this.process?.plane;
  }

  /** The routes that clients get, also during `restart`. */
  get kernelRoutes(): readonly Route[] {
    return (this.plane ?? this.formerPlane)?.routes ?? [];
  }

  get core(): RaftCore | undefined {
    const raft = this.manager?.raft as unknown as { core: RaftCore } | undefined;
    return raft?.core;
  }

  get view(): View | undefined {
    return this.manager?.view;
  }

  propose(transaction: TransactionInit): Promise<{ index: number }> {
    return this.manager?.propose(transaction) ?? Promise.reject(new ShoalError('unavailable', `${this.name} is down`));
  }

  /** The daemon starts, from what its disk holds. */
  start(): void {
    const { world, rpc, links } = this.ground;
    if (this.process !== undefined || !links.isOn(this.name)) return;
    const own: Process = {
      isAlive: true,
      level: this.installed,
      plane: new SimulatedDataPlane(world, () => own.isAlive, this.formerPlane?.routes),
      entrance: new SimulatedEntrance(world, () => own.isAlive),
      disconnect: () => {},
    };
    this.process = own;
    this.formerPlane = undefined;
    const alive = () => own.isAlive;
    const clock = this.stallable(processClock(world, this.rate, alive, this.error));
    const port = new Port(alive);
    rpc.listen(this.name, port);
    const log = this.ground.log(this, alive);
    const opening = this.raftID === 0 ? Promise.resolve() : this.startManager(own, port, clock, log);
    opening.then(
      () => own.isAlive && this.startWorker(own, clock, log),
      (error) => own.isAlive && this.ground.failed(error),
    );
  }

  private stallable(clock: Clock): Clock {
    const after: Clock['after'] = (delay_ms, call) => {
      let cancel = clock.after(delay_ms, () => {
        const left_ms = this.stalledUntil_ms - this.ground.world.now_ms;
        if (left_ms > 0) cancel = after(left_ms * this.rate, call);
        else call();
      });
      return () => cancel();
    };
    return { ...clock, after };
  }

  private async startManager(own: Process, port: Port, clock: Clock, log: Logger): Promise<void> {
    const { ground, nodeID } = this;
    const caller = { host: this.name, nodeID, alive: () => own.isAlive };
    const manager = await ManagerRuntime.start({
      nodeID,
      openRaft: async (store) => {
        const node = await this.openRaft(ground.watched(this, asBuildOf(own.level, store)), clock, log);
        return { node, close: () => node.stop(), supportsLevel: (level) => ground.supportsLevel(level) };
      },
      listener: port,
      dialer: { credentials: unreachable, announcementCredentials: unreachable },
      connectPeer: ({ address }) => ground.rpc.client('ManagerPeers', caller, address),
      connectLoad: ({ ID }) => ground.traffic.connect(ID, () => this.view),
      connectEngine: async () => unreachable(),
      onUnlockKey: () => {},
      clientCertificate: () => ({ keyPEM: '', certificatePEM: '' }),
      isForcedNewCluster: false,
      newestLevel: own.level,
      outside: { askWeb: ground.web.askedBy(this.name, clock, caller.alive) },
      clock,
      random: this.draw(),
      log,
    });
    if (!own.isAlive) return;
    own.manager = manager;
    ground.opened(this, manager);
  }

  private openRaft(stateMachine: StateMachine, clock: Clock, log: Logger): Promise<RaftNode> {
    const { ground, raftID } = this;
    const self = { id: raftID, nodeID: this.nodeID, address: this.address };
    const bootstrap = this.isFirstStart ? { bootstrap: ground.founders } : {};
    this.isFirstStart = false;
    return startRaft({
      self,
      disk: this.disk.mount(),
      transport: ground.raft.transport(raftID),
      stateMachine,
      clock,
      random: this.draw(),
      log,
      onFatal: (error) => ground.failed(error),
      reserveBytes: this.logReserve_bytes,
      segmentBytes: 64 * 1024,
      ...bootstrap,
    });
  }

  private startWorker(own: Process, clock: Clock, log: Logger): void {
    const { ground, nodeID, name, ip } = this;
    const alive = () => own.isAlive;
    const engine = engineFor(this.engine, alive);
    own.disconnect = () => engine.disconnect();
    own.worker = new NodeWorker({
      node: { id: nodeID, hostname: name, address: ip, clusterAddress: `${ip}:2377`, dataPathAddress: '' },
      labels: buildLabels(own.level),
      genericResources: [],
      managers: this.known,
      connect: (address) => ground.rpc.client('Dispatcher', { host: name, nodeID, alive }, address),
      raftSilence_ms: (managerID) => own.manager?.raftSilence_ms(managerID),
      engine,
      dataPlane: own.plane,
      httpEntrance: own.entrance,
      kernel: undefined,
      peers: this.watchesPeers ? simulatedPeerWatch(ground, { host: name, nodeID, alive }, { clock, log }) : undefined,
      encryption: { unsupportedReason: 'there is no kernel' },
      acceptsTunnelTraffic: false,
      tmpfsDirectory: undefined,
      limitations: this.server || this.reportsLimitations ? new NodeLimitations(clock) : undefined,
      portProbe: this.server && simulatedPortProbe(this.engine, this.server),
      features: {
        startDataCheck: (node) =>
          new DataCheck(
            node,
            async ({ command, phase }) => !(phase === 'running' ? /migrate/ : /migrate|saves-at-exit/).test(command),
          ),
        startLeaseKeeper: (node) => new LeaseKeeper(node, this.watchdog),
        startPathReporter: (node) =>
          new PathReporter(node, async (paths) =>
            paths.map((path) => ({ Kind: this.volumes.read(directoryVolumeName(path)) ? 'directory' : 'empty' })),
          ),
        startVolumeWorker: (node) => {
          const protection = new VolumeProtection(node, simulatedProtection(this.volumes));
          this.volumes.onCreate = (name) => void (alive() && protection.recordCreation(name));
          // Not encrypted: deriving a key takes real time.
          const backUpState: NodeHost['backUpState'] = () =>
            own.manager?.read().then((view) => Store.copyOf(view).snapshot());
          const machine = new SimulatedVolumeMachine(ground, this, alive);
          const files = this.files.connect((name, remove) => protection.whileReleased(name, remove), alive);
          const saver = new FileSaver(node, files, protection);
          return new VolumeWorker({ ...node, host: { backUpState } as NodeHost }, machine, protection, saver);
        },
      },
      onTLSChange: () => () => {},
      tlsInfo: () => ({ TrustRoot: '', CertIssuerSubject: '', CertIssuerPublicKey: '' }),
      events: {
        onRole: () => {},
        onTrust: () => {},
        onManagers: (managers) => {
          this.known = managers;
        },
        onConnected: () => {},
        onRejected: (reason) => ground.failed(new Error(`${name} was refused: ${reason}`)),
      },
      clock,
      random: this.draw(),
      log,
    });
    if (this.watchesPeers)
      ground.rpc.portOf(name)!.addService(serviceDefinition('PeerTasks'), own.worker.peerTasksHandlers());
  }

  private draw() {
    return seededRandom(this.ground.world.random.below(2 ** 31));
  }

  /** `swarm leave --force`: its containers and its state go, and its volumes stay. It starts next as this node. */
  becomeNode(nodeID: string, raftID = 0): void {
    this.kill();
    for (const id of [...this.engine.containers.keys()]) this.engine.removeExternally(id);
    this.volumes.protectedNames = [];
    this.disk = new SimulatedDisk();
    this.nodeID = nodeID;
    this.raftID = raftID;
  }

  /** The manager announces itself. */
  followManager({ nodeID, address }: Host): void {
    this.known = [{ NodeID: nodeID, Addr: address }];
    this.process?.worker?.managerAnnounced(nodeID, address);
  }

  /** kill -9 of the daemon: its containers and its engine live on. */
  kill(): void {
    this.end(false);
  }

  /** The power goes: the disk keeps what was synced, containers end, and nobody is told. */
  powerOff(): void {
    this.end(true);
    this.engine.crash('killed');
    this.watchdog.reboot();
    this.ground.links.setPower(this.name, false);
  }

  powerOn(): void {
    this.ground.links.setPower(this.name, true);
    this.engine.restart();
    this.start();
  }

  private end(isSilent: boolean): void {
    const { process, ground } = this;
    ground.links.trouble(this.name);
    if (process === undefined) return;
    ground.rpc.died(this.name, isSilent);
    process.isAlive = false;
    process.onEnd?.();
    this.process = undefined;
    process.disconnect();
    if (this.raftID === 0) return;
    ground.raft.detach(this.raftID);
    if (isSilent) this.disk.crash(ground.world.random);
    else this.disk.abandon();
  }

  /** The daemon ends and is back after `away_ms`. The kernel goes on with its routes. */
  async restart(how: 'kill' | 'stop', away_ms: number): Promise<void> {
    this.ground.trace.add(`${this.name} restarts: ${how}, away for ${away_ms} ms`);
    this.formerPlane = this.plane;
    if (how === 'kill') this.kill();
    else await this.stop({ isRestart: true });
    await this.ground.world.sleep(away_ms);
    this.start();
  }

  /** SIGTERM: the daemon stops cleanly. Resolves when it is gone, also when it is killed meanwhile. */
  async stop(how = { isRestart: false }): Promise<void> {
    const { process } = this;
    if (process === undefined) return;
    const end = new Promise<void>((resolve) => {
      const { onEnd: ofEarlierStop } = process;
      process.onEnd = () => {
        ofEarlierStop?.();
        resolve();
      };
    });
    await Promise.race([end, this.stopInOrder(process, how)]);
  }

  private async stopInOrder(process: Process, how: { isRestart: boolean }): Promise<void> {
    this.ground.links.trouble(this.name);
    await process.manager?.transferLeadership();
    if (process.isAlive) await process.worker?.stop(how);
    if (process.isAlive) await process.manager?.stop();
    if (process.isAlive) this.kill();
  }
}
