import assert from 'node:assert/strict';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import { silentNode } from '../../../../../src/manager/dispatcher/reports/node-state.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { serviceClient } from '../../../../../src/model/encoding/rpc.js';
import { ShoalError } from '../../../../../src/model/errors.js';
import { levelLabel } from '../../../../../src/model/feature-level.js';
import { restartWindow_ms } from '../../../../../src/model/node/restart-window.js';
import type { FromNodeInit, TaskInit, TaskState } from '../../../../../src/model/types.js';
import { logLines } from '../../../../helpers/log-lines.js';
import { TestCluster, type TestManager, type TestNode } from '../../../../helpers/manager/dispatcher-cluster.js';
import { newClusterFields } from '../../../../helpers/new-cluster.js';

const task = (id: string, NodeID: string, over: TaskInit = {}): TaskInit => ({
  ID: id,
  ServiceID: 's',
  NodeID,
  DesiredState: 'running',
  Status: { State: 'assigned' },
  ...over,
});
const status = (State: TaskState, over: object = {}) => ({
  Timestamp: '2030-01-01T00:00:00.000Z',
  State,
  Message: '',
  Err: '',
  Reasons: [],
  ContainerStatus: null,
  PortStatus: null,
  Addresses: [],
  AppliedBy: '',
  AppliedAt: '',
  RunningAt: '',
  ...over,
});

describe('sessions of nodes with managers', () => {
  let cluster: TestCluster;
  let one: TestManager;
  let two: TestManager;

  beforeEach(async () => {
    cluster = await TestCluster.start(2);
    [one, two] = cluster.managers as [TestManager, TestManager];
  });
  afterEach(() => cluster.stop());

  const nodeStatus = (node: TestNode) => one.store.get('Node', node.id)?.Status;
  const taskState = (id: string) => one.store.get('Task', id)?.Status?.State;

  it('commit a report from before the registration only if it says more than Hello', async () => {
    const entriesOf = async (EngineError: string) => {
      const node = await cluster.addNode(cluster.idPreferring(one));
      const before = one.store.index;
      node.start([one]).session.reportNode({ Description: { Hostname: node.id }, EngineError });
      await cluster.until(() => node.routes.length > 0);
      await cluster.pass(1_000);
      return one.store.index - before;
    };
    assert.deepEqual([await entriesOf(''), await entriesOf('connect ENOENT')], [1, 2]);
  });

  it('cause no report to other managers while no task drains', async () => {
    await cluster.connected(one);
    await cluster.pass(100);
    const before = one.reports.length;
    for (let count = 0; count < 20; count++) await cluster.connected(one);
    assert.ok(one.reports.length - before < 20, 'only those that come by time');
  });

  it('register the node, and send it its tasks and their changes', async () => {
    const id = cluster.idPreferring(one);
    await cluster.commit([{ Action: 'create', Task: task('a', id) }]);
    const node = (await cluster.addNode(id)).start([two]);
    await cluster.until(() => node.manager === one.nodeID && node.assignments.length > 0);
    assert.deepEqual([nodeStatus(node)?.State, nodeStatus(node)?.SessionManager], ['ready', one.nodeID]);
    assert.deepEqual(node.desired, { a: 'running' });
    assert.deepEqual(node.roles.at(-1), 'worker');

    await cluster.commit([
      { Action: 'create', Task: task('b', id) },
      { Action: 'create', Task: task('c', 'elsewhere') },
    ]);
    await cluster.commit([{ Action: 'update', Task: task('a', id, { DesiredState: 'shutdown' }) }]);
    await cluster.until(() => node.desired.a === 'shutdown');
    assert.deepEqual(node.desired, { a: 'shutdown', b: 'running' });
    await cluster.commit([{ Action: 'remove', Kind: 'Task', ID: 'a' }]);
    await cluster.until(() => !('a' in node.desired));
  });

  it('ignore the HTTP proxy settings of the machine', async () => {
    const before = process.env.http_proxy;
    process.env.http_proxy = 'http://127.0.0.1:1';
    try {
      await cluster.connected(one);
    } finally {
      if (before === undefined) delete process.env.http_proxy;
      else process.env.http_proxy = before;
    }
  });

  it('commit reports of one moment in one transaction, and never move a task back to an earlier state', async () => {
    const node = await cluster.connected(one);
    const ids = Array.from({ length: 50 }, (_, at) => `t${at}`);
    await cluster.commit(ids.map((id) => ({ Action: 'create', Task: task(id, node.id) })));
    const before = one.member.proposals;
    one.member.hold();
    for (const id of ids) node.session.report([{ taskID: id, status: status('running') }]);
    await cluster.pass(1_000); // the beat behind them was answered: all of them have arrived
    one.member.release();
    await cluster.until(() => ids.every((id) => taskState(id) === 'running'));
    assert.equal(one.member.proposals - before, 2, 'the first, and all that came while it was on its way');
    node.session.report([{ taskID: 't0', status: status('starting') }]);
    node.session.report([{ taskID: 't0', status: status('failed', { Err: 'boom' }) }]);
    await cluster.until(() => taskState('t0') === 'failed');
    assert.equal(one.store.get('Task', 't0')?.Status?.AppliedBy, node.id);
  });

  it('send no report back to the node that it came from', async () => {
    const node = await cluster.connected(one);
    await cluster.commit([{ Action: 'create', Task: task('a', node.id) }]);
    await cluster.until(() => 'a' in node.desired);
    const told = node.assignments.length;
    node.session.report([{ taskID: 'a', status: status('running') }]);
    await cluster.until(() => taskState('a') === 'running');
    await cluster.commit([{ Action: 'create', Task: task('b', node.id) }]);
    await cluster.until(() => 'b' in node.desired);
    assert.equal(node.assignments.length, told + 1);
  });

  it('keep reports while nothing can be committed, and commit them later', async () => {
    const node = await cluster.connected(one);
    await cluster.commit([{ Action: 'create', Task: task('a', node.id) }]);
    for (const code of ['unavailable', 'overloaded', 'no-leader'] as const) {
      one.member.failure = new ShoalError(code, 'for now');
      const before = one.member.proposals;
      node.session.report([{ taskID: 'a', status: status('running', { Message: code }) }]);
      await cluster.until(() => one.member.proposals > before);
      one.member.failure = undefined;
      await cluster.pass(200);
      await cluster.until(() => one.store.get('Task', 'a')?.Status?.Message === code);
    }
  });

  it('ignore reports on tasks of other nodes, and invalid ones', async () => {
    const node = await cluster.connected(one);
    await cluster.commit([
      { Action: 'create', Task: task('mine', node.id) },
      { Action: 'create', Task: task('other', 'elsewhere') },
    ]);
    node.session.report([
      { taskID: 'other', status: status('failed') },
      { taskID: 'gone', status: status('failed') },
      { taskID: 'mine', status: status('no state at all' as TaskState) },
      { taskID: 'mine', status: status('starting', { Addresses: Array(5_000).fill({ Host: '10.0.0.1', Port: 1 }) }) },
      { taskID: 'mine', status: status('running', { Message: 'x'.repeat(100_000), Timestamp: 'yesterday' }) },
    ]);
    node.session.routesApplied(2 ** 52, Array(10_000).fill('no such task'));
    await cluster.until(() => taskState('mine') === 'running');
    assert.equal(taskState('other'), 'assigned');
    const kept = one.store.get('Task', 'mine')?.Status;
    assert.ok((kept?.Message.length ?? 0) < 2_000);
    assert.match(kept?.Timestamp ?? '', /^20\d\d-/);
  });

  it('process messages that a node sent just before it disconnected', async () => {
    for (const state of ['starting', 'shutdown'] as const) {
      const node = await cluster.connected(one);
      const id = `last-${state}`;
      await cluster.commit([{ Action: 'create', Task: task(id, node.id) }]);
      node.session.report([{ taskID: id, status: status(state) }]);
      node.session.stop();
      await cluster.until(() => taskState(id) === state);
    }
  });

  it('remove control characters from what a node reports', async () => {
    const node = await cluster.connected(one);
    await cluster.commit([{ Action: 'create', Task: task('mine', node.id) }]);
    const Err = 'no\x1b[2Jsuch\x9b31m image\nat all';
    node.session.report([{ taskID: 'mine', status: status('rejected', { Err }) }]);
    await cluster.until(() => taskState('mine') === 'rejected');
    assert.equal(one.store.get('Task', 'mine')?.Status?.Err, 'no [2Jsuch 31m image\nat all');
    const described = complete('NodeDescription', {
      Hostname: 'a\r\n\x1b]0;x\x07b',
      Engine: { EngineVersion: '1\x00', Labels: { 'k\x1b': 'v\x1b', __proto__: 'x' } },
      TLSInfo: { TrustRoot: 'one\ntwo\x1b' },
    });
    node.session.reportNode({ Description: described, EngineError: '' });
    const kept = () => one.store.get('Node', node.id)?.Description;
    await cluster.until(() => kept()?.Hostname !== undefined && /^a/.test(kept()!.Hostname));
    assert.equal(kept()!.Hostname, 'a   ]0;x b');
    assert.deepEqual({ ...kept()!.Engine!.Labels }, { 'k ': 'v ' });
    assert.equal(kept()!.Engine!.EngineVersion, '1 ');
    assert.equal(kept()!.TLSInfo!.TrustRoot, 'one\ntwo ');
  });

  it('are refused if they do not start with Hello, with invalid fields, or from a build before the previous release', async () => {
    const node = await cluster.connected(one);
    const refusal = (message: FromNodeInit) =>
      new Promise<grpc.ServiceError>((resolve) => {
        const client = serviceClient('Dispatcher', one.address, grpc.credentials.createInsecure());
        const metadata = new grpc.Metadata();
        metadata.set('test-node-id', node.id);
        const stream = client.Session(metadata);
        stream.on('data', () => {});
        stream.on('error', (error: grpc.ServiceError) => {
          client.close();
          resolve(error);
        });
        stream.write(message);
      });
    assert.match((await refusal({ Heartbeat: {} })).details, /first message must be Hello/);
    const huge = { Hostname: 'h'.repeat(300_000) };
    assert.match((await refusal({ Hello: { Description: huge } })).details, /Hello.Description: \d+ bytes/);
    assert.match((await refusal({ Hello: { Addr: 'a b\n' } })).details, /Hello.Addr: must be an IP address/);
    for (const address of [
      '127.0.0.1',
      '169.254.169.254',
      '0.0.0.0',
      '224.0.0.1',
      '::1',
      '::ffff:127.0.0.1',
      'fe80::1',
    ]) {
      const said = { Addr: { Addr: address }, ClusterAddr: { ClusterAddr: `[${address}]:2377` } };
      for (const [field, Hello] of Object.entries(said)) {
        const { details } = await refusal({ Hello });
        assert.equal(details, `Hello.${field}: ${address} is not routable between nodes`);
      }
    }
    for (const Hello of [{}, { AnswersRequests: true, Description: { Engine: { Labels: { [levelLabel]: '5' } } } }])
      assert.match((await refusal({ Hello })).details, /older than 0\.5\.0.*install 0\.5\.0 or newer there/);
    assert.equal(nodeStatus(node)?.Addr, '10.0.0.1');
    assert.equal(nodeStatus(node)?.DataPathAddr, '10.9.0.1');
    assert.equal(node.manager, one.nodeID, 'the session that was open is not disturbed');
  });

  it('accept only addresses of the node and the task itself', async () => {
    const id = cluster.idPreferring(one);
    const NetworksAttachments = [{ Network: { ID: 'net' }, Addresses: ['10.0.9.3/24'] }];
    await cluster.commit([{ Action: 'create', Task: task('a', id, { NetworksAttachments }) }]);
    const node = (await cluster.addNode(id)).start([one]);
    await cluster.until(() => node.assignments.length > 0);
    const at = (Protocol: string, Host: string, Port: number) => ({
      Protocol,
      TargetPort: 80,
      Host,
      Port,
      ContainerAddress: '',
      LocalOnly: false,
    });
    const own = [at('tcp', '10.0.0.1', 30_000), at('ip', '10.0.9.3', 0)];
    const others = ['127.0.0.1', '169.254.169.254', '10.0.0.2', 'localhost'].map((host) => at('tcp', host, 22));
    const Addresses = [...others, ...own, at('ip', '10.0.9.4', 0)];
    node.session.report([{ taskID: 'a', status: status('running', { Addresses }) }]);
    await cluster.until(() => taskState('a') === 'running');
    assert.deepEqual(one.store.get('Task', 'a')?.Status?.Addresses, own);
  });

  it('accept an address for each of thousands of ports of a task', async () => {
    const id = cluster.idPreferring(one);
    const EndpointPorts = Array.from({ length: 6_000 }, (_, at) => ({ TargetPort: at + 1 }));
    const ids = ['a', 'b', 'c'];
    await cluster.commit(ids.map((name) => ({ Action: 'create', Task: task(name, id, { Spec: { EndpointPorts } }) })));
    const node = (await cluster.addNode(id)).start([one]);
    await cluster.until(() => node.assignments.length > 0);
    const Addresses = EndpointPorts.map((port) => ({
      ...port,
      Host: '10.0.0.1',
      Port: 60_000,
      ContainerAddress: '172.17.0.2',
    }));
    node.session.report(ids.map((taskID) => ({ taskID, status: status('running', { Addresses }) })));
    await cluster.until(() => ids.every((name) => one.store.get('Task', name)?.Status?.Addresses.length === 6_000));
  });

  it('allow a node one registration at a time', async () => {
    const id = cluster.idPreferring(one);
    const node = await cluster.addNode(id);
    const before = one.member.proposals;
    one.member.hold();
    const twins = [node.start([one]), ...[1, 2, 3].map(() => cluster.addTwin(node, one, false))];
    await cluster.until(
      () => twins.filter((twin) => /being opened/.test(twin.states.at(-1)?.reason ?? '')).length === 3,
    );
    assert.equal(one.member.proposals - before, 1);
    for (const twin of twins.slice(1)) twin.session.stop();
    one.member.release();
    await cluster.until(() => nodeStatus(node)?.State === 'ready');
  });

  it('end streams without Hello', async () => {
    const client = serviceClient('Dispatcher', one.address, grpc.credentials.createInsecure());
    const metadata = new grpc.Metadata();
    metadata.set('test-node-id', 'idle');
    const stream = client.Session(metadata);
    let reason = '';
    stream.on('data', () => {});
    stream.on('error', (error: grpc.ServiceError) => {
      reason = error.details;
    });
    await cluster.until(() => cluster.clock.waiting > 0);
    while (reason === '') await cluster.pass(1_000);
    assert.match(reason, /no Hello/);
    client.close();
  });

  it('move to another manager when theirs is lost, and the node stays ready', async () => {
    const node = await cluster.connected(one);
    await cluster.commit([{ Action: 'create', Task: task('a', node.id) }]);
    await cluster.until(() => 'a' in node.desired);
    const epoch = nodeStatus(node)?.SessionEpoch ?? 0;
    one.kill();
    await cluster.until(() => node.manager === two.nodeID && node.assignments.at(-1)?.Full === true);
    assert.deepEqual(node.desired, { a: 'running' });
    const now = two.store.get('Node', node.id)?.Status;
    assert.deepEqual([now?.State, now?.SessionManager], ['ready', two.nodeID]);
    assert.ok((now?.SessionEpoch ?? 0) > epoch);
    two.leads = true;
    await cluster.pass(10_000);
    assert.equal(two.store.get('Node', node.id)?.Status?.State, 'ready');
  });

  it('mark a node down after three missed heartbeats, and ready again when it reconnects', async () => {
    const lost = await cluster.connected(one);
    const fine = await cluster.connected(one);
    const epoch = nodeStatus(fine)?.SessionEpoch;
    lost.isMute = true;
    await cluster.pass(2_000);
    assert.equal(nodeStatus(lost)?.State, 'ready');
    await cluster.pass(2_000);
    await cluster.until(() => nodeStatus(lost)?.State === 'down');
    assert.match(nodeStatus(lost)?.Message ?? '', /heartbeat/);
    assert.deepEqual([nodeStatus(fine)?.State, nodeStatus(fine)?.SessionEpoch], ['ready', epoch]);
    lost.isMute = false;
    for (let tries = 0; nodeStatus(lost)?.State !== 'ready'; tries++) {
      assert.ok(tries < 50, 'the node does not come back');
      await cluster.pass(1_000);
    }
  });

  it('keep a node that closes its session ready while its daemon may be restarting, but not one without tasks', async () => {
    const busy = await cluster.connected(one);
    const idle = await cluster.connected(one);
    await cluster.runWeb('a', busy.id);
    for (const node of [busy, idle]) node.session.stop();
    await cluster.pass(4_000);
    await cluster.until(() => nodeStatus(idle)?.State === 'down');
    await cluster.pass(restartWindow_ms - 5_000);
    assert.equal(nodeStatus(busy)?.State, 'ready');
    await cluster.pass(2_000);
    await cluster.until(() => nodeStatus(busy)?.State === 'down');
  });

  it('keep such a node ready if all that it runs is a job', async () => {
    const node = await cluster.connected(one);
    const job = task('job', node.id, { DesiredState: 'complete', Status: { State: 'running' } });
    await cluster.commit([{ Action: 'create', Task: job }]);
    node.session.stop();
    await cluster.pass(restartWindow_ms - 1_000);
    assert.equal(nodeStatus(node)?.State, 'ready');
  });

  it('stop no task that a node whose daemon is restarting may still send clients to', async () => {
    const runs = await cluster.connected(one);
    const restarts = await cluster.connected(one);
    await cluster.runWeb('a', runs.id, { StopGracePeriod: 20e9 });
    await cluster.runWeb('b', restarts.id);
    await cluster.until(() => runs.desired.a === 'running');
    restarts.session.stop();
    await cluster.pass(500);
    await cluster.shutDown('a');
    await cluster.pass(8_000);
    assert.equal(runs.desired.a, 'running');
    const back = cluster.addTwin(restarts, one);
    await cluster.until(() => runs.desired.a === 'shutdown');
    assert.deepEqual(back.routed, ['tcp/8080: b']);
  });

  it('wait as long for a node without tasks, though it is down, but not for one that has removed its routes', async () => {
    const runs = await cluster.connected(one);
    const leaves = await cluster.connected(one);
    const restarts = await cluster.connected(one);
    for (const id of ['a', 'b']) await cluster.runWeb(id, runs.id, { StopGracePeriod: 120e9 });
    await cluster.until(() => runs.desired.b === 'running');
    const goesDown = async (node: TestNode) => {
      node.session.stop();
      await cluster.pass(4_000);
      await cluster.until(() => nodeStatus(node)?.State === 'down');
    };
    leaves.session.routesRemoved();
    await goesDown(leaves);
    await cluster.shutDown('a');
    await cluster.until(() => runs.desired.a === 'shutdown');
    await goesDown(restarts);
    await cluster.shutDown('b');
    await cluster.pass(restartWindow_ms - 6_000);
    assert.equal(runs.desired.b, 'running');
    await cluster.pass(4_000);
    await cluster.until(() => runs.desired.b === 'shutdown');
  });

  it('ignore messages of an old session once the node has opened another', async () => {
    const node = await cluster.connected(one);
    const first = nodeStatus(node)?.SessionEpoch ?? 0;
    one.member.failure = new ShoalError('unavailable', 'for now');
    node.session.reportNode({ Description: { Hostname: 'old' }, EngineError: 'the engine is gone' });
    await cluster.until(() => one.member.proposals > 0);
    // the same node once more, as after a crash that its manager has not noticed
    const again = cluster.addTwin(node, two);
    await cluster.until(() => again.routes.length > 0);
    assert.ok((nodeStatus(node)?.SessionEpoch ?? 0) > first);
    one.member.failure = undefined;
    await cluster.pass(500);
    assert.deepEqual(
      [nodeStatus(node)?.State, one.store.get('Node', node.id)?.Description?.Hostname],
      ['ready', node.id],
    );
  });

  it('show why a node cannot use its engine, and when it can again', async () => {
    const node = await cluster.connected(one);
    node.session.reportNode({ Description: { Hostname: node.id }, EngineError: 'connect ENOENT' });
    await cluster.until(() => nodeStatus(node)?.State === 'down');
    assert.equal(nodeStatus(node)?.Message, 'engine: connect ENOENT');
    assert.equal(node.manager, one.nodeID, 'the session goes on');
    node.session.reportNode({ Description: { Hostname: node.id }, EngineError: '' });
    await cluster.until(() => nodeStatus(node)?.State === 'ready');
  });

  it('keep the engine description of a node that has not reached its engine since it started', async () => {
    const node = await cluster.connected(one);
    const Resources = { NanoCPUs: 2e9, MemoryBytes: 4e9, GenericResources: [] };
    const Engine = { EngineVersion: '28.2.2', Labels: {}, Plugins: [] };
    const seen = () => one.store.get('Node', node.id)?.Description;
    node.session.reportNode({ Description: { Hostname: node.id, Resources, Engine }, EngineError: '' });
    await cluster.until(() => seen()?.Resources?.NanoCPUs === 2e9);
    const none = { EngineVersion: '', Labels: {}, Plugins: [] };
    node.session.reportNode({
      Description: { Hostname: 'renamed', Resources: { NanoCPUs: 0 }, Engine: none },
      EngineError: 'no engine',
    });
    await cluster.until(() => seen()?.Hostname === 'renamed');
    assert.deepEqual([seen()?.Resources, seen()?.Engine], [Resources, Engine]);
    const again = cluster.addTwin(node, two);
    again.engineError = 'no engine';
    await cluster.until(() => again.routes.length > 0);
    assert.deepEqual([seen()?.Hostname, seen()?.Resources, seen()?.Engine], [node.id, Resources, Engine]);
  });

  it('are refused to a removed node, with the reason', async () => {
    const node = await cluster.connected(one);
    await cluster.commit([{ Action: 'remove', Kind: 'Node', ID: node.id }]);
    await cluster.until(() => node.removals.length > 0);
    assert.match(node.removals[0] ?? '', /removed/);
    const stranger = await cluster.addNode('stranger');
    await cluster.commit([{ Action: 'remove', Kind: 'Node', ID: 'stranger' }]);
    stranger.start([one]);
    await cluster.until(() => stranger.removals.length > 0);
    assert.equal(stranger.assignments.length, 0);
  });

  it('are not served without a leader, and again with one', async () => {
    const node = await cluster.connected(one);
    one.setLeader(false);
    await cluster.pass(2_000);
    await cluster.until(() => node.manager === two.nodeID);
    two.setLeader(false);
    await cluster.pass(2_000);
    await cluster.until(() => node.manager === '');
    assert.deepEqual(node.removals, []);
    one.setLeader(true);
    two.setLeader(true);
    for (let tries = 0; node.manager === ''; tries++) {
      assert.ok(tries < 50, 'the node finds no manager');
      await cluster.pass(500);
    }
    await cluster.until(() => nodeStatus(node)?.State === 'ready');
  });

  it('continue during an election, while the time of lost nodes goes on counting', async () => {
    const node = await cluster.connected(one);
    const lost = await cluster.connected(one);
    lost.isMute = true;
    const states = node.states.length;
    await cluster.pass(1_000);
    one.setLeader(false);
    for (let rounds = 0; rounds < 3; rounds++) {
      await cluster.pass(500);
      one.dispatcher.leadershipChanged(); // a term without a leader, and another
    }
    one.setLeader(true);
    await cluster.pass(900);
    await cluster.until(() => nodeStatus(lost)?.State === 'down');
    assert.equal(node.states.length, states, 'the session never ended');
    assert.equal(nodeStatus(node)?.State, 'ready');
  });

  it('end at once when the disk of the leader is full, unless they renew leases', async () => {
    const [plain, leasing] = [await cluster.connected(one), await cluster.connected(one)];
    await one.member.proposer.propose({
      Operations: [{ Action: 'create', Lease: { ID: 'db.1', NodeID: leasing.id } }],
    });
    await cluster.pass(500);
    const states = leasing.states.length;
    Object.assign(one, { leads: true, isDiskFull: true });
    one.setLeader(false);
    await cluster.until(() => plain.manager === two.nodeID);
    await cluster.pass(5_000);
    assert.deepEqual([leasing.manager, leasing.states.length], [one.nodeID, states]);
  });

  it('that outlast a full disk drop the reports of that time, and get all routes again', async () => {
    const node = await cluster.connected(one);
    const { proposer } = one.member;
    const propose = proposer.propose.bind(proposer);
    await propose({
      Operations: [
        { Action: 'create', Lease: { ID: 'db.1', NodeID: node.id } },
        { Action: 'create', Task: task('a', node.id) },
      ],
    });
    let refusals = 0;
    proposer.propose = () => Promise.reject(new ShoalError('unavailable', `refusal ${++refusals}`));
    node.session.reportNode({ Description: { Hostname: 'renamed' }, EngineError: '' });
    await cluster.until(() => refusals > 0);
    Object.assign(one, { leads: true, isDiskFull: true });
    one.setLeader(false);
    node.session.report([{ taskID: 'a', status: status('failed') }]);
    await cluster.pass(5_000);

    proposer.propose = propose;
    one.isDiskFull = false;
    one.setLeader(true);
    await cluster.until(() => node.routes.filter(({ Full }) => Full).length === 2);
    node.session.report([{ taskID: 'a', status: status('running') }]);
    await cluster.pass(500);
    await cluster.until(() => taskState('a') !== 'assigned');
    assert.deepEqual([taskState('a'), one.store.get('Node', node.id)?.Description?.Hostname], ['running', node.id]);
  });

  it('end when no leader is elected', async () => {
    const node = await cluster.connected(one);
    one.setLeader(false);
    for (let rounds = 0; rounds < 5; rounds++) {
      await cluster.pass(500);
      one.dispatcher.leadershipChanged();
    }
    await cluster.until(() => node.manager === two.nodeID);
  });

  it("log each manager's error only once during an outage", async () => {
    one.setLeader(false);
    two.setLeader(false);
    const { log, lines } = logLines();
    const node = await cluster.addNode('seeker');
    node.log = log;
    node.start([one, two]);
    for (let tries = 1; tries < 20; tries++) {
      await cluster.until(() => node.states.length >= tries);
      await cluster.pass(1_500);
    }
    assert.deepEqual(
      lines.map(({ level, message }) => `${level} ${message}`),
      ['warn no session with a manager', 'warn no session with a manager'],
    );
    one.setLeader(true);
    await cluster.pass(3_000);
    await cluster.until(() => node.manager === one.nodeID);
  });

  it('move within a second from a manager whose host is down to one that answers', async () => {
    const gone = createServer(); // it takes connections, and nothing comes back
    const sockets: Socket[] = [];
    gone.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
    const port = await new Promise<number>((resolve) =>
      gone.listen(0, '127.0.0.1', () => resolve((gone.address() as AddressInfo).port)),
    );
    try {
      const node = await cluster.addNode('seeker');
      node.start([one, { nodeID: 'gone', address: `127.0.0.1:${port}` }]);
      await cluster.until(() => sockets.length > 0);
      await cluster.pass(1_000);
      await cluster.until(() => node.manager !== '');
    } finally {
      for (const socket of sockets) socket.destroy();
      gone.close();
    }
  });

  it('are closed by the node after three heartbeats without a message', async () => {
    const node = await cluster.connected(one);
    await cluster.pass(1_000);
    const states = node.states.length;
    node.isMute = true;
    await cluster.pass(2_900);
    assert.equal(node.states.length, states);
    await cluster.pass(200);
    assert.equal(node.states[states]?.connected, false);
  });

  it('of two daemons with the same node identity do not flood the manager with registrations', async () => {
    const node = await cluster.connected(one);
    const before = one.member.proposals;
    cluster.addTwin(node, one, false);
    await cluster.pass(20_000);
    assert.ok(one.member.proposals - before < 60, `${one.member.proposals - before} registrations in 20 s`);
  });

  it('of a lost manager are checked by the leader, which marks nodes down that do not reconnect', async () => {
    const gone = await cluster.connected(two);
    const moved = await cluster.connected(two);
    gone.session.stop();
    two.kill();
    await cluster.until(() => moved.manager === one.nodeID);
    one.silence_ms.set(two.nodeID, 3_000);
    await cluster.pass(2_500);
    assert.equal(nodeStatus(gone)?.State, 'ready');
    await cluster.pass(1_500);
    await cluster.until(() => nodeStatus(gone)?.State === 'down');
    assert.equal(nodeStatus(moved)?.State, 'ready');
  });

  it('of an idle manager are not taken for lost between its answers to the leader, however short the heartbeat period is', async () => {
    const Dispatcher = { HeartbeatPeriod: 300e6 };
    await cluster.commit([
      { Action: 'update', Cluster: { ID: 'cluster', ...newClusterFields(), Spec: { Name: 'default', Dispatcher } } },
    ]);
    const node = await cluster.connected(two);
    const proposals = one.member.proposals;
    one.silence_ms.set(two.nodeID, 1_000);
    await cluster.pass(3_000);
    assert.deepEqual([nodeStatus(node)?.State, one.member.proposals], ['ready', proposals]);
  });

  it('survive stalls of either process', async () => {
    const node = await cluster.connected(one);
    await cluster.pass(1_000);
    const epoch = nodeStatus(node)?.SessionEpoch;
    one.leads = true;
    one.silence_ms.set(two.nodeID, 0);
    for (const stall_ms of [10_000, 1_400, 1_400, 2_900, 3_100, 60_000, 1_400]) {
      cluster.clock.skip(stall_ms);
      await cluster.pass(100);
    }
    await cluster.pass(5_000);
    assert.deepEqual([nodeStatus(node)?.State, nodeStatus(node)?.SessionEpoch], ['ready', epoch]);
    assert.deepEqual(
      node.states.filter(({ connected }) => !connected),
      [],
    );
  });

  it('are reopened by a node that was marked down by mistake', async () => {
    const node = await cluster.connected(one);
    const Status = { ...nodeStatus(node), ...silentNode };
    await cluster.commit([{ Action: 'observe', Node: { ID: node.id, Status } }]);
    assert.equal(nodeStatus(node)?.State, 'down');
    await cluster.until(() => nodeStatus(node)?.State === 'ready');
  });

  it('adopt a changed heartbeat period', async () => {
    const node = await cluster.connected(one);
    const epoch = nodeStatus(node)?.SessionEpoch;
    const setPeriod = (seconds: number) =>
      cluster.commit([
        {
          Action: 'update',
          Cluster: {
            ID: 'cluster',
            ...newClusterFields(),
            Spec: { Name: 'default', Dispatcher: { HeartbeatPeriod: seconds * 1e9 } },
          },
        },
      ]);
    await setPeriod(5);
    await cluster.pass(20_000);
    const beats = () => node.beatsSent + node.beatsRequested;
    const before = beats();
    await cluster.pass(20_000);
    assert.ok(beats() - before <= 5, `${beats() - before} beats in 20 s`);
    await setPeriod(0.5);
    await cluster.pass(20_000);
    assert.equal(nodeStatus(node)?.SessionEpoch, epoch, 'it is still the same session');
    assert.ok(beats() - before > 20);
  });

  it('move back to the preferred manager when it is available again', async () => {
    const node = await cluster.connected(one);
    one.setLeader(false);
    await cluster.pass(2_000);
    await cluster.until(() => node.manager === two.nodeID);
    one.setLeader(true);
    const states = node.states.length;
    for (let tries = 0; node.manager !== one.nodeID; tries++) {
      assert.ok(tries < 100, 'the node does not move back');
      await cluster.pass(1_000);
    }
    assert.ok(
      node.states.slice(states).every((state) => state.connected),
      'there was no gap',
    );
  });

  it('move to the preferred manager without a gap if the former one learns of it first', async () => {
    const node = await cluster.addNode(cluster.idPreferring(two));
    two.member.hold();
    node.start([one]);
    await cluster.until(() => nodeStatus(node)?.SessionManager === two.nodeID);
    await cluster.pass(500); // the end of the former session arrives
    two.member.release();
    await cluster.until(() => node.manager === two.nodeID);
    assert.deepEqual(
      node.states.map(({ manager }) => manager),
      [one.nodeID, two.nodeID],
    );
  });

  it('send a node its desired role', async () => {
    const node = await cluster.connected(one);
    const known = one.store.get('Node', node.id)!;
    await cluster.commit([{ Action: 'update', Node: { ...known, Spec: { Role: 'manager' } } }]);
    await cluster.until(() => node.roles.at(-1) === 'manager');
  });

  it("send the secrets and configs that the node's tasks need, and remove them afterwards", async () => {
    const node = await cluster.connected(one);
    const Spec = {
      ContainerSpec: {
        Secrets: [{ SecretID: 'key', SecretName: 'key' }],
        Configs: [{ ConfigID: 'conf', ConfigName: 'conf' }],
      },
    };
    await cluster.commit([
      { Action: 'create', Secret: { ID: 'key', Spec: { Name: 'key', Data: Buffer.alloc(500_000, 'k') } } },
      { Action: 'create', Secret: { ID: 'not for it', Spec: { Name: 'no' } } },
      { Action: 'create', Config: { ID: 'conf', Spec: { Name: 'conf', Data: Buffer.from('c') } } },
      { Action: 'create', Task: task('a', node.id, { Spec }) },
    ]);
    await cluster.until(() => 'a' in node.desired);
    const told = node.assignments.at(-1);
    assert.deepEqual(
      [told?.Secrets.map(({ ID }) => ID), told?.Configs.map(({ ID }) => ID), told?.Secrets[0]?.Spec?.Data.length],
      [['key'], ['conf'], 500_000],
    );
    await cluster.commit([{ Action: 'remove', Kind: 'Task', ID: 'a' }]);
    await cluster.until(() => node.assignments.at(-1)?.RemovedTaskIDs.includes('a') === true);
    assert.deepEqual(node.assignments.at(-1)?.RemovedSecretIDs, ['key']);
    assert.deepEqual(node.assignments.at(-1)?.RemovedConfigIDs, ['conf']);
  });
});
