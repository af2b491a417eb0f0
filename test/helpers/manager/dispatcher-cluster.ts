import * as grpc from '@grpc/grpc-js';
import { Dispatcher } from '../../../src/manager/dispatcher/dispatcher.js';
import { type ManagerAddress, managersFor } from '../../../src/manager/dispatcher/publishing/managers.js';
import type { SessionCall } from '../../../src/manager/dispatcher/sessions/session.js';
import { StallTolerantClock } from '../../../src/model/async/stall-tolerant-clock.js';
import { serviceClient, serviceDefinition } from '../../../src/model/encoding/rpc.js';
import { seededRandom } from '../../../src/model/random.js';
import type {
  Assignments,
  DispatcherClient,
  DrainState,
  DrainStateInit,
  FromNode,
  FromNodeInit,
  HelloInit,
  ManagerPeersClient,
  OperationInit,
  Routes,
  ToNode,
  ToNodeInit,
} from '../../../src/model/types.js';
import { DesiredRoutes } from '../../../src/network/routes/desired-routes.js';
import { ManagerSession, type SessionState } from '../../../src/worker/session/session.js';
import { eventually } from '../eventually.js';
import { ManualClock } from '../manual-clock.js';
import { newClusterFields } from '../new-cluster.js';
import { type LogMember, TestLog } from '../test-log.js';
import { silentLog } from '../worker/worker-node.js';

const nodeIDKey = 'test-node-id';
const asNode = (nodeID: string): grpc.ClientOptions => ({
  'grpc.use_local_subchannel_pool': 1,
  interceptors: [
    (options, next) =>
      new grpc.InterceptingCall(next(options), {
        start: (metadata, listener, start) => {
          metadata.set(nodeIDKey, nodeID);
          start(metadata, listener);
        },
      }),
  ],
});

/** A manager's dispatcher behind a port of its own, without TLS: a caller is whom it says it is. */
export class TestManager {
  readonly server = new grpc.Server();
  readonly member: LogMember;
  dispatcher!: Dispatcher;
  address = '';
  hasLeader = true;
  isDiskFull = false;
  leads = false;
  lostLeaderSilence_ms: number | undefined;
  readonly silence_ms = new Map<string, number>();
  /** Its drain reports, one for each manager that it was sent to. */
  readonly reports: DrainStateInit[] = [];
  /** What arrives of a report; undefined: nothing. */
  deliverReport: (report: DrainStateInit) => DrainStateInit | undefined = (report) => report;
  /** The sessions in which it waits for a heartbeat that it has asked for. */
  readonly asking = new Set<SessionCall>();

  constructor(
    private readonly cluster: TestCluster,
    readonly nodeID: string,
  ) {
    this.member = cluster.log.join();
  }

  get store() {
    return this.member.store;
  }

  async listen(): Promise<void> {
    const port = await new Promise<number>((resolve, reject) => {
      this.server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (error, bound) =>
        error ? reject(error) : resolve(bound),
      );
    });
    this.address = `127.0.0.1:${port}`;
  }

  serve(): void {
    const { cluster, member, nodeID } = this;
    this.dispatcher = new Dispatcher({
      self: nodeID,
      store: member.store,
      proposer: { propose: (...args) => member.proposer.propose(...args), read: async () => member.store },
      leadership: () => ({
        hasLeader: this.hasLeader,
        isDiskFull: this.isDiskFull,
        leads: this.leads,
        managers: cluster.managerAddresses(),
        silence_ms: this.silence_ms,
        lostLeaderSilence_ms: this.lostLeaderSilence_ms,
      }),
      identityOf: (call) => ({
        nodeID: String(call.metadata.get(nodeIDKey)[0]),
        role: 'worker',
        clusterID: 'cluster',
        validAtIndex: 0,
      }),
      connectPeer: ({ address }) => this.connectPeer(address),
      clock: cluster.attended,
      onTime: () => {},
      random: seededRandom(1),
      log: silentLog,
    });
    const { Dispatcher: sessions, ManagerPeers: peers } = this.dispatcher.handlers();
    const Session = (call: SessionCall) => sessions.Session(this.watchRequests(call));
    this.server.addService(serviceDefinition('Dispatcher'), { ...sessions, Session });
    this.server.addService(serviceDefinition('ManagerPeers'), peers);
  }

  private watchRequests(call: SessionCall): SessionCall {
    const nodeID = String(call.metadata.get(nodeIDKey)[0]);
    const write = call.write.bind(call);
    call.write = ((message: ToNodeInit) => {
      const isMute = this.cluster.nodes.some((node) => node.id === nodeID && node.isMute);
      if (message.HeartbeatRequest && !isMute) this.asking.add(call);
      return write(message);
    }) as typeof call.write;
    call.on('data', ({ Heartbeat }: FromNode) => Heartbeat?.Requested && this.asking.delete(call));
    for (const event of ['end', 'error', 'close']) call.on(event, () => this.asking.delete(call));
    return call;
  }

  private connectPeer(address: string): ManagerPeersClient {
    const client = serviceClient('ManagerPeers', address, grpc.credentials.createInsecure(), asNode(this.nodeID));
    const open = client.Drained.bind(client) as () => grpc.ClientDuplexStream<DrainStateInit, DrainState>;
    client.Drained = (() => {
      const stream = open();
      const write = stream.write.bind(stream);
      stream.write = ((report: DrainStateInit) => {
        this.reports.push(report);
        const delivered = this.deliverReport(report);
        return delivered === undefined || write(delivered);
      }) as typeof stream.write;
      return stream;
    }) as typeof client.Drained;
    return client;
  }

  setLeader(hasLeader: boolean): void {
    this.hasLeader = hasLeader;
    this.dispatcher.leadershipChanged();
  }

  /** As when the process is killed. */
  kill(): void {
    this.dispatcher.stop();
    this.server.forceShutdown();
  }
}

/** A node with its session, which remembers what it was told and says what the test wants. */
export class TestNode {
  readonly assignments: Assignments[] = [];
  readonly routes: Routes[] = [];
  readonly states: SessionState[] = [];
  readonly roles: string[] = [];
  readonly removals: string[] = [];
  /** Nothing of it reaches any manager, nor the other way. */
  isMute = false;
  /** Routes are in force as soon as they arrive. */
  acknowledges = true;
  engineError = '';
  log = silentLog;
  /** Heartbeats that no manager had asked for, and the answers to them. */
  beatsSent = 0;
  beatsAnswered = 0;
  /** Heartbeats that a manager had asked for. */
  beatsRequested = 0;
  session!: ManagerSession;

  constructor(
    private readonly cluster: TestCluster,
    readonly id: string,
  ) {}

  start(managers: readonly Pick<TestManager, 'nodeID' | 'address'>[]): this {
    this.session = new ManagerSession({
      self: this.id,
      managers: managers.map(({ nodeID, address }) => ({ nodeID, address })),
      connect: (address) => this.connect(address),
      hello: async (): Promise<HelloInit> => ({
        Description: { Hostname: this.id },
        Addr: '10.0.0.1',
        ClusterAddr: '10.0.0.1:2377',
        DataPathAddr: '10.9.0.1',
        EngineError: this.engineError,
      }),
      raftSilence_ms: (managerID) =>
        this.cluster.managers.find(({ nodeID }) => nodeID === this.id)?.dispatcher.raftLiveness.silence_ms(managerID),
      handlers: {
        onAssignments: (assignments) => this.assignments.push(assignments),
        onRoutes: (routes) => {
          this.routes.push(routes);
          if (this.acknowledges) this.session.routesApplied(routes.Revision, []);
        },
        onManagers: () => {},
        onTrust: () => {},
        onRole: (role) => this.roles.push(role),
        onRefused: (reason) => this.removals.push(reason),
        onState: (state) => this.states.push(state),
      },
      clock: this.cluster.attended,
      random: seededRandom(7),
      log: this.log,
    });
    return this;
  }

  /** Node id of the manager that holds the session. */
  get manager(): string {
    return this.states.at(-1)?.manager ?? '';
  }

  /** What the node shall have, by task id, as the assignments so far add up. */
  get desired(): Record<string, string> {
    let tasks: Record<string, string> = {};
    for (const { Full, Tasks, RemovedTaskIDs } of this.assignments) {
      if (Full) tasks = {};
      for (const task of Tasks) tasks[task.ID] = task.DesiredState;
      for (const id of RemovedTaskIDs) delete tasks[id];
    }
    return tasks;
  }

  /** The routes that the node has, as `<route id>: <task ids>`. */
  get routed(): string[] {
    const wanted = new DesiredRoutes();
    for (const message of this.routes) wanted.applyMessage(message);
    return [...wanted.routes.values()].map(
      ({ ID, Endpoints }) => `${ID}: ${Endpoints.map((one) => one.TaskID).join(' ')}`,
    );
  }

  acknowledge(busy: readonly string[] = []): void {
    this.session.routesApplied(this.routes.at(-1)!.Revision, busy);
  }

  private connect(address: string): DispatcherClient {
    const client = serviceClient('Dispatcher', address, grpc.credentials.createInsecure(), asNode(this.id));
    const open = client.Session.bind(client) as () => grpc.ClientDuplexStream<FromNodeInit, ToNode>;
    const opened = () => {
      const stream = open();
      const write = stream.write.bind(stream);
      stream.write = ((message: FromNodeInit) => {
        if (this.isMute) return true;
        if (message.Heartbeat?.Requested) this.beatsRequested += 1;
        else if (message.Heartbeat) this.beatsSent += 1;
        return write(message);
      }) as typeof stream.write;
      const on = stream.on.bind(stream);
      stream.on = ((event: string, listener: (...parameters: unknown[]) => void) =>
        on(event, (...parameters: unknown[]) => {
          if (event === 'data' && (parameters[0] as ToNode).HeartbeatAck && !this.isMute) this.beatsAnswered += 1;
          if (!(event === 'data' && this.isMute)) listener(...parameters);
        })) as typeof stream.on;
      // beats that were on their way when a session ended are never answered
      stream.on('close', () => {
        this.beatsAnswered = this.beatsSent;
      });
      return stream;
    };
    client.Session = opened as typeof client.Session;
    return client;
  }
}

/** Dispatchers and nodes that talk over loopback, on a clock that the test moves. */
export class TestCluster {
  readonly clock = new ManualClock();
  /** What the parts go by; `clock.skip` is a stall of all of them. */
  readonly attended = new StallTolerantClock(this.clock);
  readonly log = new TestLog();
  readonly managers: TestManager[] = [];
  readonly nodes: TestNode[] = [];

  static async start(managerCount: number): Promise<TestCluster> {
    const cluster = new TestCluster();
    for (let at = 1; at <= managerCount; at++) cluster.managers.push(new TestManager(cluster, `manager${at}`));
    await Promise.all(cluster.managers.map((manager) => manager.listen()));
    await cluster.commit([
      { Action: 'create', Cluster: { ID: 'cluster', ...newClusterFields(), Spec: { Name: 'default' } } },
    ]);
    for (const manager of cluster.managers) manager.serve();
    if (cluster.managers[0]) cluster.managers[0].leads = true;
    return cluster;
  }

  managerAddresses(): ManagerAddress[] {
    return this.managers.map(({ nodeID, address }) => ({ nodeID, address }));
  }

  async commit(Operations: OperationInit[]): Promise<number> {
    const { index } = await this.managers[0]!.member.proposer.propose({
      Operations,
      Origin: 'test',
      Time: new Date(this.clock.now()).toISOString(),
    });
    return index;
  }

  /** A node that the cluster knows, not started yet. */
  async addNode(id: string): Promise<TestNode> {
    await this.commit([{ Action: 'create', Node: { ID: id, Spec: { Role: 'worker' }, Status: { State: 'unknown' } } }]);
    const node = new TestNode(this, id);
    this.nodes.push(node);
    return node;
  }

  /** A node that prefers the manager and has its session with it. */
  async connected(manager: TestManager, { id = this.idPreferring(manager) } = {}): Promise<TestNode> {
    const node = await this.addNode(id);
    node.start([manager]);
    await this.until(() => node.routes.length > 0 && node.manager === manager.nodeID);
    return node;
  }

  /** A second daemon that says it is the same node; an heir starts when the first has ended. */
  addTwin(node: TestNode, manager: TestManager, isHeir = true): TestNode {
    const twin = new TestNode(this, node.id);
    if (isHeir) node.session.stop();
    this.nodes.push(twin.start([manager]));
    return twin;
  }

  /** An id that no node has yet, of one that shall have its session with the manager. */
  idPreferring(manager: TestManager): string {
    for (let count = 1; ; count++) {
      const id = `node${count}`;
      if (this.nodes.some((node) => node.id === id)) continue;
      const preferred = managersFor(id, this.managerAddresses()).Managers?.find((one) => one.Preferred);
      if (preferred?.NodeID === manager.nodeID) return id;
    }
  }

  /** Moves time on in steps, each once all beats of nodes that can be heard were answered. */
  async pass(by_ms: number): Promise<void> {
    for (let left_ms = by_ms; left_ms > 0; left_ms -= 100) {
      await this.clock.advance(Math.min(100, left_ms));
      await eventually(() => this.nodes.every((node) => node.isMute || node.beatsAnswered >= node.beatsSent));
      await eventually(() => this.managers.every(({ asking }) => asking.size === 0));
    }
  }

  /** Waits for what messages on their way bring about; timers that wait (a retry, at once) fire, but no time passes. */
  async until(done: () => boolean): Promise<void> {
    await eventually(async () => {
      await this.clock.advance(0);
      return done();
    }, String(done));
  }

  /** A service with a published port, and a task of it that runs on the node. */
  async runWeb(taskID: string, nodeID: string, over: { StopGracePeriod?: number } = {}): Promise<void> {
    const port = { Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' };
    if (this.managers[0]!.store.get('Service', 'web') === undefined) {
      await this.commit([
        {
          Action: 'create',
          Service: { ID: 'web', Spec: { Name: 'web', EndpointSpec: { Ports: [port] } }, Endpoint: { Ports: [port] } },
        },
      ]);
    }
    await this.commit([
      {
        Action: 'create',
        Task: {
          ID: taskID,
          ServiceID: 'web',
          NodeID: nodeID,
          DesiredState: 'running',
          Spec: { ContainerSpec: { Image: 'web', ...over } },
          Status: {
            State: 'running',
            Addresses: [{ Protocol: 'tcp', TargetPort: 80, Host: '10.0.0.1', Port: 30_000 }],
          },
        },
      },
    ]);
  }

  /** What reconcile does to end a task. */
  async shutDown(taskID: string): Promise<number> {
    const task = this.managers[0]!.store.get('Task', taskID)!;
    return this.commit([{ Action: 'update', Task: { ...task, DesiredState: 'shutdown' } }]);
  }

  stop(): void {
    for (const node of this.nodes) node.session?.stop();
    for (const manager of this.managers) manager.kill();
  }
}
