import assert from 'node:assert/strict';
import { giveUpVolumes } from '../../../../../src/manager/volumes/give-up.js';
import { dataOnlyOn } from '../../../../../src/manager/volumes/rejoined-nodes.js';
import type { MountInit } from '../../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount as volume } from '../../../../helpers/manager/volume-harness.js';

describe('a service with a local volume', () => {
  let cluster: VolumeHarness;
  beforeEach(() => {
    cluster = new VolumeHarness();
    cluster.addNodes(3);
  });
  const nodesOf = (name: string) => cluster.nodesOf(name);
  const reasonsOf = (name: string) => cluster.reasonsOf(name);
  const waitingFor = (node: string, why: string, name = 'db', advice = '') =>
    `waits for ${node}, which has the volume data (${why})${advice}; to start with an empty volume elsewhere: shoal service update --start-empty ${name}`;
  /** Runs the service and returns its node. */
  const start = (name: string, spec = mounting([volume('data')])): string => {
    cluster.create(name, 1, spec);
    cluster.settle();
    return nodesOf(name)[0]!;
  };

  it('waits for its node while that is down, and continues there', () => {
    const home = start('db');
    cluster.setNodeState(home, 'down');
    cluster.settle();
    assert.deepEqual(nodesOf('db'), []);
    assert.deepEqual(reasonsOf('db'), [waitingFor(home, 'down')]);
    cluster.setNodeState(home, 'ready');
    cluster.settle();
    assert.deepEqual(nodesOf('db'), [home]);
  });

  it('stops when its node is drained, and says that it waits', () => {
    const home = start('db');
    cluster.setNode(home, { Availability: 'drain' });
    cluster.settle();
    assert.deepEqual(reasonsOf('db'), [waitingFor(home, 'drained')]);
    assert.ok(cluster.tasks('db').every(({ Status }) => Status?.State !== 'running'));
    cluster.setNode(home, { Availability: 'active' });
    cluster.settle();
    assert.deepEqual(nodesOf('db'), [home]);
  });

  it('gets its node before others fill that up', () => {
    const reserved = { Resources: { Reservations: { NanoCPUs: 3e9 } } };
    const home = start('db', mounting([volume('data')], { TaskTemplate: reserved }));
    cluster.setNodeState(home, 'down');
    cluster.create('web', 3, { TaskTemplate: reserved });
    cluster.settle();
    assert.equal(reasonsOf('web').length, 1);
    cluster.setNodeState(home, 'ready');
    cluster.settle();
    assert.deepEqual(nodesOf('db'), [home]);
    assert.equal(reasonsOf('web').length, 1);
  });

  it('finds its data after it was removed and created again', () => {
    const home = start('db');
    cluster.removeService('db');
    cluster.settle();
    assert.deepEqual([...cluster.store.list('Task')], []);
    cluster.setNodeState(home, 'down');
    cluster.create('db', 1, mounting([volume('data')]));
    cluster.settle();
    assert.deepEqual(reasonsOf('db'), [waitingFor(home, 'down')]);
  });

  it('keeps each of its replicas with its own copy, and starts new ones on any node', () => {
    cluster.create('db', 3, mounting([volume('data')]));
    cluster.settle();
    const before = cluster.running('db').map(({ Slot, NodeID }) => [Slot, NodeID]);
    assert.deepEqual(nodesOf('db').sort(), ['node1', 'node2', 'node3']);
    cluster.scale('db', 0);
    cluster.settle();
    cluster.scale('db', 3);
    cluster.settle();
    assert.deepEqual(
      cluster.running('db').map(({ Slot, NodeID }) => [Slot, NodeID]),
      before,
    );
    const lost = cluster.running('db')[0]!;
    cluster.setNodeState(lost.NodeID, 'down');
    cluster.scale('db', 4);
    cluster.settle();
    assert.deepEqual(
      cluster.running('db').map(({ Slot }) => Slot),
      [2, 3, 4],
    );
    assert.deepEqual(reasonsOf('db'), [waitingFor(lost.NodeID, 'down')]);
  });

  it('starts new replicas on any node, though another service has a volume of that name elsewhere', () => {
    cluster.create('db', 2, mounting([volume('data')]));
    cluster.settle();
    const [home] = ['node1', 'node2', 'node3'].filter((node) => !nodesOf('db').includes(node));
    const apart = { TaskTemplate: { Placement: { Constraints: [`node.id==${home}`] } } };
    cluster.create(
      'other',
      1,
      mounting([volume('data')], { ...apart, Labels: { 'shoal.volume.placement': 'ignore' } }),
    );
    cluster.settle();
    cluster.removeService('other');
    cluster.create('other', 1, mounting([volume('data')], apart));
    cluster.settle();
    cluster.scale('db', 6);
    cluster.settle();
    assert.deepEqual([...new Set(nodesOf('db'))].sort(), ['node1', 'node2', 'node3']);
  });

  it('shares the volume of the first replica when it asks for that', () => {
    cluster.create('db', 2, mounting([volume('data')], { Labels: { 'shoal.volume.placement': 'shared' } }));
    cluster.settle();
    cluster.scale('db', 4);
    cluster.settle();
    assert.equal(new Set(nodesOf('db')).size, 1);
    assert.equal(nodesOf('db').length, 4);
  });

  describe('in a project', () => {
    const deploy = (replicas: number, spec = mounting([volume('data')])) => {
      cluster.create('db', replicas, spec);
      makeProject();
    };
    const makeProject = () => {
      cluster.commit([{ Action: 'update', Service: { ...cluster.service('db'), Release: { State: 'settled' } } }]);
      cluster.settle();
    };
    const scale = (replicas: number) => {
      cluster.scale('db', replicas);
      cluster.settle();
      assert.equal(nodesOf('db').length, replicas);
      return [...new Set(nodesOf('db'))];
    };

    it('runs all replicas where the volume is', () => {
      deploy(2, mounting([volume('data'), volume('cache-{{.Task.Slot}}')]));
      const [home] = nodesOf('db');
      assert.deepEqual([scale(2), scale(4)], [[home], [home]]);
    });

    it('adds replicas to the volume in use, although another node has an unused one', () => {
      deploy(1);
      const [home] = nodesOf('db');
      cluster.createVolume(home === 'node1' ? 'node2' : 'node1', 'data');
      assert.deepEqual(scale(3), [home]);
    });

    for (const [how, spec] of Object.entries({
      'a template': mounting([volume('data-{{.Task.Slot}}')]),
      'a limit per node': mounting([volume('data')], { TaskTemplate: { Placement: { MaxReplicas: 1 } } }),
      'the label': mounting([volume('data')], { Labels: { 'shoal.volume.placement': 'keep' } }),
    })) {
      it(`gives each replica a volume if its file asks for that by ${how}`, () => {
        deploy(1, spec);
        assert.equal(scale(3).length, 3);
      });
    }

    it('keeps the volumes that its replicas have, and gives a new replica its own', () => {
      cluster.create('db', 2, mounting([volume('data')]));
      cluster.settle();
      const before = nodesOf('db');
      makeProject();
      cluster.setImage('db', 'db:2');
      assert.deepEqual([scale(2), scale(3).length], [before, 3]);
    });

    it('uses the volumes that several nodes had before its first deployment', () => {
      for (const node of ['node2', 'node3']) cluster.createVolume(node, 'data');
      deploy(2);
      assert.deepEqual(nodesOf('db').sort(), ['node2', 'node3']);
    });

    it('starts all replicas on one new volume once the data is given up, also one that was scaled away', () => {
      deploy(3);
      const [lost = ''] = scale(2);
      cluster.setNodeState(lost, 'down');
      cluster.settle();
      cluster.startEmpty('db');
      assert.equal(scale(3).length, 1);
    });
  });

  it('starts anywhere when it says that its volumes do not matter', () => {
    const home = start('db', mounting([volume('data')], { Labels: { 'shoal.volume.placement': 'ignore' } }));
    cluster.setNodeState(home, 'down');
    cluster.settle();
    assert.notEqual(nodesOf('db')[0], home);
  });

  it('brings another service that uses the volume to the same node', () => {
    cluster.create('db', 1, mounting([volume('data')]));
    cluster.create('backup', 1, mounting([volume('data')]));
    cluster.settle();
    const [home = ''] = nodesOf('db');
    assert.deepEqual(nodesOf('backup'), [home]);
    cluster.create('late', 2, mounting([volume('data')]));
    cluster.settle();
    assert.deepEqual(nodesOf('late'), [home, home]);
    cluster.setNode(home, { Availability: 'pause' });
    cluster.create('later', 1, mounting([volume('data')]));
    cluster.settle();
    assert.match(reasonsOf('later')[0]!, /^waits for .* \(paused\); .* --volume-placement ignore later$/);
  });

  it('says so when its volumes are on different nodes', () => {
    start('a');
    const other = start('b', mounting([volume('more')], { TaskTemplate: {} }));
    const [home] = nodesOf('a');
    assert.notEqual(other, home);
    cluster.create('both', 1, mounting([volume('data'), volume('more')]));
    cluster.settle();
    const where = `no node has all of its volumes: data is on ${home}, more is on ${other}`;
    assert.ok(reasonsOf('both')[0]?.startsWith(`waits, because ${where}; `), reasonsOf('both')[0]);
  });

  it('starts empty on another node once its data is given up, and stays there', () => {
    const home = start('db');
    cluster.create('backup', 1, mounting([volume('data')]));
    cluster.settle();
    assert.throws(
      () => giveUpVolumes(cluster.store, cluster.service('db'), cluster.now),
      /no task of db waits for a volume/,
    );
    cluster.setNodeState(home, 'down');
    cluster.settle();
    cluster.commit(giveUpVolumes(cluster.store, cluster.service('db'), cluster.now));
    cluster.settle();
    const [next = ''] = nodesOf('db');
    assert.ok(next !== '' && next !== home);
    assert.deepEqual(nodesOf('backup'), [next]);
    cluster.setNodeState(home, 'ready');
    cluster.setNodeState(next, 'down');
    cluster.settle();
    assert.deepEqual(reasonsOf('db'), [waitingFor(next, 'down')]);
  });

  it('starts empty once its node was removed from the cluster', () => {
    const home = start('db');
    cluster.create('agent', 0, mounting([volume('logs')], { Mode: { Global: {} } }));
    cluster.settle();
    const known = ['node1', 'node2', 'node3'].map((id): [string, unknown[]] => [
      id,
      [...dataOnlyOn(cluster.store, id)],
    ]);
    assert.deepEqual(
      known.filter(([, volumes]) => volumes.length > 0),
      [[home, [['data', ['db']]]]],
    );
    cluster.setNodeState(home, 'down');
    cluster.settle();
    cluster.removeNode(home);
    cluster.settle();
    assert.equal(nodesOf('db').length, 1);
  });

  it('finds its data on a machine that joined again as another node', () => {
    const home = start('db');
    cluster.setNodeState(home, 'down');
    cluster.rejoin(home, 'again');
    cluster.settle();
    assert.deepEqual(nodesOf('db'), ['again']);
  });

  it('is updated and rolled back on its node', () => {
    const home = start('db');
    for (const order of ['stop-first', 'start-first']) {
      cluster.update('db', (spec) => {
        spec.UpdateConfig = { ...spec.UpdateConfig, Order: order };
        spec.TaskTemplate!.ContainerSpec!.Image = `db:${order}`;
      });
      cluster.settle();
      assert.deepEqual(nodesOf('db'), [home]);
      cluster.rollBack('db');
      cluster.settle();
      assert.deepEqual(nodesOf('db'), [home]);
    }
  });

  it('is moved to no other node by a constraint: it keeps running, and the update waits', () => {
    const home = start('db');
    cluster.update('db', (spec) => {
      spec.TaskTemplate!.Placement = { Constraints: [`node.id!=${home}`] };
    });
    cluster.settle();
    assert.deepEqual(nodesOf('db'), [home]);
    const advice = `; to run where the data is: shoal service update --detach --constraint-rm 'node.id!=${home}' db`;
    assert.deepEqual(reasonsOf('db'), [
      waitingFor(home, 'scheduling constraints not satisfied on 1 node', 'db', advice),
    ]);
  });

  it('is not held back by volumes that are not tied to a node', () => {
    const options = (Options: Record<string, string>) => ({ DriverConfig: { Name: 'local', Options } });
    const free: MountInit[] = [
      volume('nfs', options({ type: 'nfs', device: ':/data', o: 'addr=10.0.0.9' })),
      volume('folder', options({ type: 'none', device: '/srv', o: 'bind' })),
      volume('remote', { DriverConfig: { Name: 'rexray' } }),
      { Type: 'volume', Source: '', Target: '/anonymous' },
      { Type: 'bind', Source: '/srv', Target: '/srv' },
      { Type: 'tmpfs', Target: '/tmp' },
    ];
    const Engine = { EngineVersion: '28.0.0', Plugins: [{ Type: 'Volume', Name: 'rexray' }] };
    for (const id of ['node1', 'node2', 'node3']) {
      const { Description, Status } = cluster.node(id);
      cluster.commit([{ Action: 'observe', Node: { ID: id, Description: { ...Description, Engine }, Status } }]);
    }
    for (const id of ['node1', 'node2', 'node3']) cluster.hostFiles.set(id, '/srv', 'shared');
    const home = start('db', mounting(free, { Labels: { 'shoal.volume.overlap': 'allow' } }));
    cluster.setNodeState(home, 'down');
    cluster.settle();
    assert.equal(nodesOf('db').length, 1);
  });

  it('keeps the service whose network it shares with it', () => {
    cluster.create('vpn', 1);
    const options = { OptionLabels: { 'shoal.network-mode': 'service:vpn' } };
    const ContainerSpec = { Image: 'db:1', Mounts: [volume('data')], ...options };
    cluster.create('db', 1, { TaskTemplate: { ContainerSpec } });
    cluster.settle();
    const [home = ''] = nodesOf('db');
    assert.deepEqual(nodesOf('vpn'), [home]);
    cluster.setNodeState(home, 'down');
    cluster.settle();
    assert.deepEqual(reasonsOf('vpn'), [waitingFor(home, 'down', 'vpn')]);
    cluster.commit(giveUpVolumes(cluster.store, cluster.service('vpn'), cluster.now));
    cluster.settle();
    assert.deepEqual(nodesOf('vpn'), nodesOf('db'));
    assert.equal(nodesOf('db').length, 1);
  });

  it('does not take a replica that is added to that service for the place of its new volume', () => {
    const home = start('vpn', {});
    cluster.scale('vpn', 2);
    const OptionLabels = { 'shoal.network-mode': 'service:vpn' };
    const ContainerSpec = { Image: 'db:1', Mounts: [volume('data')], OptionLabels };
    cluster.create('db', 1, { TaskTemplate: { ContainerSpec } });
    cluster.settle();
    assert.deepEqual(nodesOf('db'), [home]);
    assert.equal(cluster.tasks('vpn').length, 2, 'no task was replaced');
  });

  it('shares a new volume with another service, although a replica is added to the one that it joins', () => {
    start('vpn', {});
    cluster.scale('vpn', 2);
    const OptionLabels = { 'shoal.network-mode': 'service:vpn' };
    const ContainerSpec = { Image: 'db:1', Mounts: [volume('data')], OptionLabels };
    cluster.create('db', 1, { TaskTemplate: { ContainerSpec } });
    const home = start('backup');
    assert.deepEqual(nodesOf('db'), [home]);
  });

  it('is global, and held back nowhere', () => {
    cluster.create('agent', 0, mounting([volume('data')], { Mode: { Global: {} } }));
    cluster.create('db', 1, mounting([volume('data')]));
    cluster.settle();
    cluster.addNode('node4');
    cluster.settle();
    assert.equal(nodesOf('agent').length, 4);
  });
});
