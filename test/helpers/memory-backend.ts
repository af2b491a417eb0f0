import type { Duplex } from 'node:stream';
import { createLogger } from 'winston';
import type {
  Backend,
  ContainerNetworks,
  InitRequest,
  JoinRequest,
  LocalNode,
  ManagerBackend,
  RestoreRequest,
} from '../../src/api/backend.js';
import { connectBufferedEngineSocket } from '../../src/daemon/host/buffered-engine-socket.js';
import { connectEngineSocket } from '../../src/daemon/host/engine-socket.js';
import { openBackup } from '../../src/manager/backup/open-backup.js';
import { updateSwarm } from '../../src/manager/ca/update-swarm.js';
import type { OutsideAccess } from '../../src/manager/controllers/controller.js';
import { EventHistory } from '../../src/manager/event-store/event-history.js';
import type { NodeUsageSource } from '../../src/manager/usage/node-usage-client.js';
import { UsageMonitor } from '../../src/manager/usage/usage-monitor.js';
import { type Clock, systemClock } from '../../src/model/async/clock.js';
import { complete } from '../../src/model/encoding/codec.js';
import { ShoalError } from '../../src/model/errors.js';
import type { NetworkCheckResult } from '../../src/model/network/network-check.js';
import { withSwarmDefaults } from '../../src/model/service/spec-defaults.js';
import type { Node, NodeInit, TaskInit, TransactionInit } from '../../src/model/types.js';
import { createAuthority } from '../../src/security/certificates/authority.js';
import { Store } from '../../src/store/store.js';
import type { Commit, View } from '../../src/store/view.js';
import { LocalProposer } from './local-proposer.js';
import { newClusterFields } from './new-cluster.js';

export const localNodeID = 'local0000000000000000node';

const { certificatePEM: testRootPEM } = await createAuthority(Date.now());

/** The daemon as the API sees it, over a store in memory. What a test wants to be otherwise, it sets. */
export class MemoryBackend implements Backend {
  readonly version = '0.0.0-test';
  readonly build = 'abc';
  readonly events = new EventHistory(Date.now);
  readonly proposer = new LocalProposer(new Store(undefined, undefined, this.events));
  readonly calls: unknown[] = [];
  state: LocalNode['state'] = 'inactive';
  /** Why, in the state `error`. */
  failure = '';
  private managing = false;
  private readonly onManagers: (() => void)[] = [];
  hasLeader = true;
  /** Sockets of engines, or what opens a stream to one: '' is this node's own. */
  readonly engines = new Map<string, string | (() => Promise<Duplex>)>();
  readonly raftMembers = new Map<string, { leader: boolean; reachable: boolean; address: string }>();
  /** Runs before a proposal is applied: where a test lets something else come first. */
  beforePropose: (() => void) | undefined;

  endpointOf: ManagerBackend['nodes']['endpointOf'] = ({ ID }) => {
    throw new ShoalError('unavailable', `node ${ID} has no known address`);
  };

  /** What the nodes say about images. */
  set images(images: ManagerBackend['images']) {
    Object.assign(this.asManager, { images });
  }

  readiness = async () => ({ pendingReason: '', tasks: { assigned: 2, adopted: 2 } });

  /** Makes this node the manager of a cluster of its own. */
  initCluster(): this {
    this.state = 'active';
    this.isManager = true;
    this.raftMembers.set(localNodeID, { leader: true, reachable: true, address: '10.0.0.1:2377' });
    this.commit({
      Operations: [
        {
          Action: 'create',
          Cluster: {
            ID: 'cluster000000000000000000',
            ...newClusterFields(),
            Spec: withSwarmDefaults(complete('SwarmSpec', {})),
            JoinTokens: { Worker: 'SWMTKN-1-worker', Manager: 'SWMTKN-1-manager' },
            RootCA: { CertificatePEM: testRootPEM, KeyPEM: 'the root key' },
            DataPathPort: 4789,
            DefaultAddrPool: ['10.0.0.0/8'],
            SubnetSize: 24,
          },
        },
      ],
    });
    return this.addNode({ ID: localNodeID, Spec: { Role: 'manager', Availability: 'active' } }, 'node1');
  }

  addNode(node: NodeInit & { ID: string }, hostname: string): this {
    const full: NodeInit = {
      Description: { Hostname: hostname, Platform: { OS: 'linux', Architecture: 'x86_64' } },
      Status: { State: 'ready', Addr: '10.0.0.1' },
      ...node,
    };
    this.commit({ Operations: [{ Action: 'create', Node: full }] });
    return this;
  }

  addTask(task: TaskInit & { ID: string }): this {
    this.commit({ Operations: [{ Action: 'create', Task: task }] });
    return this;
  }

  commit(transaction: TransactionInit): void {
    this.proposer.commit(transaction);
  }

  get view(): View {
    return this.proposer.store;
  }

  /** This node's own containers on networks of the cluster. */
  containers: ContainerNetworks | undefined;

  containerNetworks(): ContainerNetworks | undefined {
    return this.containers;
  }

  /** What `verifyNetworks` finds. */
  networkDifferences: string[] = [];
  unreachablePeers: NetworkCheckResult['unreachable'] = [];

  async verifyNetworks(): Promise<NetworkCheckResult> {
    const delays = { count: 2, median_ms: 3.4, max_ms: 40 };
    return { revision: 7, differences: this.networkDifferences, delays, unreachable: this.unreachablePeers };
  }

  get clusterID(): string {
    return this.view.cluster()?.ID ?? '';
  }

  managerPhase: LocalNode['managerPhase'];

  local(): LocalNode {
    const isIn = this.state !== 'inactive';
    return {
      state: this.state,
      managerPhase: this.managerPhase,
      nodeID: isIn ? localNodeID : '',
      nodeAddress: isIn ? '10.0.0.1' : '',
      error: this.state === 'error' ? this.failure : '',
      remoteManagers: isIn ? [{ NodeID: localNodeID, Addr: '10.0.0.1:2377' }] : [],
    };
  }

  get isManager(): boolean {
    return this.managing;
  }
  set isManager(is: boolean) {
    this.managing = is;
    for (const call of this.onManagers) call();
  }
  onManagerChange(call: () => void): void {
    this.onManagers.push(call);
  }

  async init(request: InitRequest): Promise<string> {
    this.calls.push({ init: request });
    this.initCluster();
    return localNodeID;
  }

  async join(request: JoinRequest): Promise<void> {
    this.calls.push({ join: request });
    this.state = 'active';
  }

  async restore({ backup, passphrase, ...request }: RestoreRequest): Promise<string> {
    const { cluster } = await openBackup(backup, passphrase);
    this.calls.push({ restore: { ...request, cluster: cluster.ID } });
    this.state = 'active';
    return localNodeID;
  }

  async unlock(key: string): Promise<void> {
    this.calls.push({ unlock: key });
    this.state = 'active';
  }

  async leave(force: boolean): Promise<{ isStateKept: boolean }> {
    this.calls.push({ leave: force });
    this.state = 'inactive';
    this.isManager = false;
    return { isStateKept: false };
  }

  /** How busy nodes are. */
  usage: (node: string) => NodeUsageSource = () => {
    throw new ShoalError('unavailable', 'the node is not there');
  };

  /** Set before `initCluster`, it turns on the polls for the usage history. */
  usageClock: Clock | undefined;

  private usageMonitor: UsageMonitor | undefined;

  /** Set before `initCluster`. */
  readonly outside: OutsideAccess = {};

  private readonly asManager: ManagerBackend = {
    outside: this.outside,
    view: this.view,
    events: this.events,
    read: async () => {
      if (!this.hasLeader) throw noLeader();
      return this.view;
    },
    propose: async (transaction) => {
      if (!this.hasLeader) throw noLeader();
      this.beforePropose?.();
      return this.proposer.propose(transaction);
    },
    watch: (call: (commit: Commit) => void) => this.proposer.store.watch(call),
    managers: () => this.raftMembers,
    nodes: {
      connectEngineOf: (node: Node) => this.connect(node.ID === localNodeID ? '' : node.ID),
      endpointOf: (node: Node) => this.endpointOf(node),
      watchUsage: (watcher) => {
        if (watcher.schedule && !this.usageClock) return () => {};
        const log = createLogger({ silent: true });
        this.usageMonitor ??= new UsageMonitor({
          view: this.view,
          connect: ({ ID }) => this.usage(ID),
          clock: this.usageClock ?? systemClock,
          log,
        });
        return this.usageMonitor.watch(watcher);
      },
    },
    checkRoleChange: (node, role) => {
      if (role === 'worker' && node.Spec?.Role === 'manager' && this.raftMembers.size === 1) {
        throw new ShoalError('failed-precondition', 'attempting to demote the last manager of the swarm');
      }
    },
    removeNode: async (node, force) => {
      this.calls.push({ removeNode: node.ID, force });
      this.commit({ Operations: [{ Action: 'remove', Kind: 'Node', ID: node.ID }] });
    },
    updateSwarm: async (change) => {
      if (!this.hasLeader) throw noLeader();
      this.calls.push({ rotate: change.rotate });
      await updateSwarm(
        { read: async () => this.view, propose: (made) => this.proposer.propose(made) },
        systemClock,
        { keyPEM: '', certificatePEM: '' },
        change,
      );
    },
  };

  manager(): ManagerBackend | undefined {
    return this.isManager ? this.asManager : undefined;
  }

  connectEngine(): Promise<Duplex> {
    return this.connect('');
  }

  connectEngineBuffered(): Promise<Duplex> {
    return this.connect('', (path) => connectBufferedEngineSocket(path, systemClock));
  }

  private async connect(node: string, open: (path: string) => Promise<Duplex> = connectEngineSocket): Promise<Duplex> {
    const engine = this.engines.get(node);
    if (engine === undefined) throw new ShoalError('unavailable', 'no engine answers');
    return typeof engine === 'string' ? open(engine) : engine();
  }
}

function noLeader(): ShoalError {
  return new ShoalError('no-leader', 'The swarm does not have a leader.');
}
