import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { LiveTasksInit, PeerTasksClient } from '../../../../src/model/types.js';
import { inRotation } from '../../../../src/network/reachability/peer-filter.js';
import { ProbingNode, peersUpTo, portOn, serviceOn } from '../../../helpers/network/probing-node.js';

const serving = (node: number, address = {}): LiveTasksInit => ({
  Tasks: [
    {
      TaskID: `t80-${node}`,
      Addresses: [{ Protocol: 'tcp', TargetPort: 80, Port: 32_768, ContainerAddress: '172.17.0.2', ...address }],
    },
    { TaskID: `web${node}`, Addresses: [{ Protocol: 'ip' }] },
  ],
});

describe('the routes of a node without a manager', () => {
  let node: ProbingNode;
  /** By node number: its report, or the error of a call. */
  let responses: Map<number, LiveTasksInit | string>;
  let streams: { open: number; ever: number };
  const responseOf = (number: number) => responses.get(number) ?? serving(number);
  const own = {
    get current() {
      return complete('LiveTasks', responseOf(1) as LiveTasksInit);
    },
    onChange: () => () => {},
  };
  /** The nodes behind the published port, the virtual IP and the names. */
  const targets = () => [
    node.nodesOf(80).join(),
    ...[node.topology, node.names].map((one) =>
      inRotation(one!.services.get('net/web')!)
        .map(({ NodeID }) => NodeID)
        .join(),
    ),
  ];
  const leadsTo = async (nodes: string, after_ms = 1_100) => {
    await node.clock.advance(after_ms);
    assert.deepEqual(targets(), [nodes, nodes, nodes]);
  };
  const routes = (nodes = [1, 2, 3]) => ({
    Routes: [{ ...portOn(80, nodes), HoldMilliseconds: 60_000 }],
    NetworkServices: [serviceOn('web', 1, nodes)],
  });

  beforeEach(async () => {
    node = new ProbingNode();
    responses = new Map();
    streams = { open: 0, ever: 0 };
    node.connect = (id) => {
      streams.open++;
      streams.ever++;
      const call = Object.assign(new EventEmitter(), {
        cancel: () => {},
        write: () =>
          node.clock.after(1, () => {
            const response = responseOf(Number(id.slice(1)));
            if (typeof response !== 'string') call.emit('data', { Live: complete('LiveTasks', response) });
            else if (response !== 'silence') call.emit('error', { details: response });
          }),
      });
      return { Watch: () => call, close: () => streams.open-- } as unknown as PeerTasksClient;
    };
    await node.receive(routes());
  });
  afterEach(async () => {
    await node.sync.close();
    assert.equal(streams.open, 0);
  });

  const loseManager = () => {
    node.sync.followTasks(own);
    return node.clock.advance(2_100);
  };

  it('cost nothing while it has one, or only moves to another', async () => {
    node.sync.followTasks(own);
    await node.clock.advance(1_500);
    node.sync.followManagers();
    await node.clock.advance(60_000);
    assert.equal(streams.ever, 0);
  });

  it('lose the tasks that have ended, its own too, hold clients after the last, and regain them', async () => {
    await loseManager();
    responses.set(1, {}).set(2, {});
    await leadsTo('n3');
    responses.set(3, {});
    await leadsTo('', 10_000);
    assert.ok(node.routes[0]!.HoldsClients);
    responses.clear();
    await leadsTo('n1,n2,n3');
  });

  it('follow a task to a new port, but no peer to another host or to a task that is not its own', async () => {
    const moved = { Port: 40_000, Host: '192.0.2.99', ContainerAddress: '172.17.0.9' };
    responses.set(1, serving(1, moved)).set(2, { Tasks: [2, 3, 4].flatMap((one) => serving(one, moved).Tasks!) });
    await loseManager();
    assert.deepEqual(
      node.routes[0]!.Endpoints.map(({ Host, Port, ContainerAddress }) => `${Host}:${Port} ${ContainerAddress}`),
      ['192.0.2.1:40000 172.17.0.9', '192.0.2.2:40000 172.17.0.2', '192.0.2.3:32768 172.17.0.2'],
    );
  });

  it('keep the tasks of peers that are too old to report, or behind a firewall', async () => {
    responses.set(2, 'The server does not implement the method').set(3, 'silence');
    await loseManager();
    await leadsTo('n1,n2,n3', 120_000);
    assert.deepEqual(
      node.watch.statuses.map(({ State }) => State),
      ['unknown', 'unknown'],
    );
    responses.set(3, {});
    await leadsTo('n1,n2', 15_000);
  });

  it('avoid a peer whose daemon stays down, but not one whose daemon restarts', async () => {
    responses.set(2, 'connect ECONNREFUSED 192.0.2.2:2377');
    await loseManager();
    await leadsTo('n1,n2,n3', 15_000);
    await leadsTo('n1,n3', 12_000);
  });

  it('use peers that cannot see their tasks only as a last resort', async () => {
    responses.set(2, { IsUnassigned: true }).set(3, { ...serving(3), IsEngineDown: true });
    await loseManager();
    await leadsTo('n1');
    responses.set(1, {});
    await leadsTo('n2,n3');
  });

  it('stay corrected for a while after a manager is back, except for its new tasks', async () => {
    responses.set(2, {}).set(4, {});
    await loseManager();
    node.sync.followManagers();
    await node.receive({ ...routes([1, 2, 3, 4]), Peers: peersUpTo(4) });
    await leadsTo('n1,n3,n4', 10_000);
    await leadsTo('n1,n2,n3,n4', 10_000);
    assert.equal(streams.open, 0);
  });

  it('are not applied again while all tasks serve, and cost no new connection once a manager is back', async () => {
    await node.receive({ ...routes(Array.from({ length: 100 }, (_, at) => at + 1)), Peers: peersUpTo(100) });
    const applied = node.routes;
    await loseManager();
    node.sync.followManagers();
    await node.clock.advance(60_000);
    assert.deepEqual([node.routes === applied, streams.ever], [true, 16]);
  });

  it('outlast those of a manager that is back from a partition until it has adopted the tasks, or for 10 s', async () => {
    await node.receive({ ...routes([4]), AwaitsAdoptions: true });
    await leadsTo('n1,n2,n3', 5_000);
    await node.receive({ ...routes([1, 2, 3, 4]), Full: false });
    await leadsTo('n1,n2,n3,n4', 0);
    await node.receive({ ...routes([4]), AwaitsAdoptions: true });
    await leadsTo('n4', 10_000);
  });

  it('give way to those of such a manager as soon as the tasks that it does not adopt have stopped', async () => {
    await loseManager();
    node.sync.followManagers();
    await node.receive({ ...routes([1, 2, 4]), Peers: peersUpTo(4), AwaitsAdoptions: true });
    await leadsTo('n1,n2,n3');
    responses.set(3, {});
    await leadsTo('n1,n2,n4');
  });

  it('follow 250 peers in turns, over 128 connections', async () => {
    const all = Array.from({ length: 250 }, (_, at) => at + 1);
    await node.receive({ ...routes(all), Peers: peersUpTo(250) });
    await loseManager();
    await node.clock.advance(20_000);
    for (const number of all.slice(1)) responses.set(number, {});
    await leadsTo('n1', 10_000);
    assert.equal(streams.open, 128);
  });
});
