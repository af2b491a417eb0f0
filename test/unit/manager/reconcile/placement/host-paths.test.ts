import assert from 'node:assert/strict';
import { MountController } from '../../../../../src/features/volume-data/mounts/controller.js';
import { managedDirectoriesOf } from '../../../../../src/manager/volumes/host-directories.js';
import type { HostPath, MountInit, ServiceSpecInit } from '../../../../../src/model/types.js';
import { mounting, VolumeHarness } from '../../../../helpers/manager/volume-harness.js';

class Harness extends VolumeHarness {
  recordsLocations = true;

  override plan(): boolean {
    const { transactions } = new MountController().plan(this.store, this.now, this.random);
    const applied = this.recordsLocations ? transactions : [];
    for (const transaction of applied) this.apply(transaction);
    return super.plan() || applied.length > 0;
  }
}

const bind = (Source = '/srv/db', ReadOnly = false): MountInit => ({ Type: 'bind', Source, Target: '/data', ReadOnly });
const on = (node: string) => ({ TaskTemplate: { Placement: { Constraints: [`node.hostname==${node}`] } } });

describe('a service with a bind mount', () => {
  let cluster: Harness;
  beforeEach(() => {
    cluster = new Harness();
    cluster.addNodes(3);
  });
  const put = (kind: HostPath['Kind'], ...nodes: string[]) => {
    for (const node of nodes) cluster.hostFiles.set(node, '/srv/db', kind);
  };
  const nodes = (name = 'db') => {
    cluster.settle();
    return cluster.nodesOf(name).sort();
  };
  const start = (mount = bind(), spec: ServiceSpecInit = {}, replicas = 1, name = 'db') => {
    cluster.create(name, replicas, mounting([mount], spec));
    return nodes(name);
  };
  const crash = () => {
    for (const task of cluster.running('db')) cluster.report(task, 'failed');
    return nodes();
  };
  const lose = (node: string) => {
    cluster.setNodeState(node, 'down');
    cluster.confirmOff(node);
    return nodes();
  };

  for (const recordsLocations of [true, false]) {
    it(`stays on its node through crashes${recordsLocations ? '' : ' before its location is stored'}`, () => {
      cluster.recordsLocations = recordsLocations;
      const home = start();
      put('directory', 'node1', 'node2', 'node3');
      for (let count = 0; count < 8; count++) assert.deepEqual(crash(), home);
    });
  }

  it('finds its node after it was scaled to 0, and after it was removed and renamed', () => {
    const home = start();
    put('directory', 'node1', 'node2', 'node3');
    cluster.create('busy', 5, on(home[0]!));
    cluster.scale('db', 0);
    cluster.settle();
    cluster.scale('db', 1);
    assert.deepEqual(nodes(), home);
    cluster.removeService('db');
    cluster.settle();
    assert.deepEqual(start(bind(), {}, 1, 'renamed'), home);
  });

  describe('of a project whose earlier services had other mounts', () => {
    const startWith = (path: string, name: string, spec = {}) => {
      const Source = `/srv/shop${path.slice(1)}`;
      for (const node of ['node1', 'node2', 'node3']) cluster.hostFiles.set(node, Source, 'directory', node);
      return start(bind(Source), { ...spec, Labels: { 'shoal.project.paths': `{"/data":"${path}"}` } }, 1, name);
    };
    const leave = (path: string, name: string, node: string) => {
      startWith(path, name, on(node));
      cluster.removeService(name);
      cluster.create(`busy-${name}`, 5, on(node));
      cluster.settle();
    };

    for (const [former, path] of [
      ['./data', '.'],
      ['.', './data'],
    ] as const)
      for (const name of ['db', 'renamed'])
        it(`finds the data of ${former}, and no stale copy, when ${name} mounts ${path}`, () => {
          leave(former, 'db', 'node3');
          assert.deepEqual(startWith(path, name), ['node3']);
        });

    it('finds the data of ./data when it comes back beside a service that mounts .', () => {
      leave('./data', 'db', 'node3');
      cluster.create('app', 1, mounting([bind('/srv/shop')], { Labels: { 'shoal.project.paths': '{"/data":"."}' } }));
      assert.deepEqual([startWith('./data', 'db'), nodes('app')], [['node3'], ['node3']]);
    });

    it('waits while the parts of its directory lie on different nodes, until the owner gives them up and chooses one', () => {
      leave('./a', 'a', 'node2');
      leave('./b', 'b', 'node3');
      assert.deepEqual(startWith('.', 'db'), []);
      assert.match(cluster.reasonsOf('db')[0]!, /is on node2.* is on node3.*--start-empty db/);
      cluster.startEmpty('db');
      cluster.update('db', (spec) => Object.assign(spec.TaskTemplate!, on('node2').TaskTemplate));
      assert.deepEqual(nodes(), ['node2']);
    });
  });

  it('waits for its lost node and names the path, until the owner gives the data up', () => {
    put('directory', 'node2');
    assert.deepEqual([start(), lose('node2')], [['node2'], []]);
    assert.match(cluster.reasonsOf('db')[0]!, /waits for node2.* \/srv\/db \(down\).*--start-empty db/);
    cluster.startEmpty('db');
    assert.equal(nodes().length, 1);
  });

  const endings: [string, () => void, string][] = [
    ['that node is back', () => cluster.setNodeState('node3', 'ready'), 'node3'],
    ['the owner creates the directory', () => put('empty', 'node2'), 'node2'],
  ];
  for (const [what, end, home] of endings)
    it(`waits for a node that is down and may have its data, until ${what}`, () => {
      put('directory', 'node3');
      cluster.setNodeState('node3', 'down');
      assert.deepEqual(start(), []);
      assert.match(cluster.reasonsOf('db')[0]!, /\/srv\/db was not found, but may have data on node3/);
      end();
      assert.deepEqual(nodes(), [home]);
    });

  it("does not wait for a node that is down if the path is in its stack's own place", () => {
    cluster.setNodeState('node3', 'down');
    assert.equal(start(bind('/srv/shoal/shop/project/data')).length, 1);
  });

  it('does not wait for a node that is down if it has run, and gets another path', () => {
    cluster.setNodeState('node3', 'down');
    start(bind('/srv/shoal/shop/project/data'));
    cluster.update('db', (spec) => Object.assign(spec.TaskTemplate!.ContainerSpec!, { Mounts: [bind()] }));
    cluster.settle();
    assert.equal(cluster.running('db')[0]!.Spec!.ContainerSpec!.Mounts[0]!.Source, '/srv/db');
  });

  it("waits if a project's data file has disappeared", () => {
    put('data-file', 'node2');
    assert.deepEqual(start(bind(), { Labels: { 'shoal.project.paths': '{"/data":"./db"}' } }), ['node2']);
    put('missing', 'node2');
    cluster.settle();
    assert.deepEqual(crash(), []);
  });

  it('is not placed before a slow node has reported its data', () => {
    put('directory', 'node3');
    cluster.unresponsiveNodes.add('node3');
    cluster.create('db', 1, mounting([bind()]));
    cluster.settleNow();
    assert.equal(cluster.tasks('db')[0]!.Status!.Reasons[0]!.Code, 'host-paths-awaited');
    cluster.unresponsiveNodes.clear();
    assert.deepEqual(nodes(), ['node3']);
  });

  const choices: [string, () => void][] = [
    [
      'adds a constraint',
      () => cluster.update('db', (spec) => Object.assign(spec.TaskTemplate!, on('node3').TaskTemplate)),
    ],
    ['renames the outdated copy', () => put('missing', 'node1')],
  ];
  for (const [what, choose] of choices) {
    for (const kind of ['directory', 'data-file'] as const) {
      it(`waits while nodes have different data in a ${kind}, until the owner ${what}`, () => {
        cluster.hostFiles.set('node1', '/srv/db', kind, 'outdated');
        cluster.hostFiles.set('node3', '/srv/db', kind, 'current');
        assert.deepEqual(start(bind(), { TaskTemplate: { Placement: { MaxReplicas: 1 } } }), []);
        assert.match(cluster.reasonsOf('db')[0]!, /\/srv\/db has different data on node1.* node3/);
        choose();
        assert.deepEqual(nodes(), ['node3']);
        cluster.hostFiles.set('node2', '/srv/db', kind, 'other');
        assert.deepEqual(crash(), ['node3']);
      });
    }
  }

  it('needs no choice between nodes if it has a volume on one of them', () => {
    const volume = { Type: 'volume', Source: 'tables', Target: '/tables' };
    const home = start(volume);
    for (const node of ['node1', 'node2', 'node3']) cluster.hostFiles.set(node, '/srv/db', 'directory', node);
    cluster.update('db', (spec) => Object.assign(spec.TaskTemplate!.ContainerSpec!, { Mounts: [volume, bind()] }));
    assert.deepEqual([nodes(), cluster.running('db')[0]?.Spec?.ContainerSpec?.Mounts.length], [home, 2]);
  });

  it('prefers the empty directory that the owner has prepared', () => {
    put('empty', 'node3');
    assert.deepEqual(start(), ['node3']);
  });

  it('starts a new directory on the node that has its project', () => {
    cluster.hostFiles.set('node3', '/srv', 'directory');
    assert.deepEqual(start(bind(), { Labels: { 'shoal.project.paths': '{"/data":"./db"}' } }), ['node3']);
    assert.deepEqual(managedDirectoriesOf(cluster.store, cluster.service('db').Spec), ['/srv/db']);
  });

  it('waits while its directory is missing, and follows data that was moved by hand once told to', () => {
    put('directory', 'node2');
    start();
    put('missing', 'node2');
    put('directory', 'node3');
    assert.deepEqual(crash(), []);
    assert.match(cluster.reasonsOf('db')[0]!, /\/srv\/db.*was not found on/);
    cluster.startEmpty('db');
    assert.deepEqual(nodes(), ['node3']);
  });

  for (const other of [
    bind(),
    bind('/srv/db', true),
    bind('/srv/db/uploads'),
    bind('/srv/db/x', true),
    bind('/srv', true),
  ]) {
    it(`runs beside a service that ${other.ReadOnly ? 'reads' : 'writes'} ${other.Source}`, () => {
      cluster.create('other', 1, mounting([other]));
      const [home] = start(bind(), {}, 2);
      assert.deepEqual([...nodes(), ...nodes('other')], [home, home, home]);
    });
  }

  it('keeps its node when another service mounts the parent directory later', () => {
    put('directory', 'node3');
    start();
    cluster.scale('db', 0);
    cluster.settle();
    for (const node of ['node1', 'node2', 'node3']) cluster.hostFiles.set(node, '/srv', 'directory');
    assert.deepEqual(start(bind('/srv'), on('node1'), 1, 'browser'), ['node1']);
    cluster.scale('db', 1);
    assert.deepEqual(nodes(), ['node3']);
  });

  it('has a directory of its own where constraints or a limit keep tasks apart', () => {
    put('directory', 'node1');
    assert.deepEqual([start(bind(), on('node1')), start(bind(), on('node2'), 1, 'second')], [['node1'], ['node2']]);
    assert.equal(start(bind('/srv/etcd'), { TaskTemplate: { Placement: { MaxReplicas: 1 } } }, 3, 'etcd').length, 3);
  });

  it('runs only where its file is, and on a node that gets the file later', () => {
    put('file', 'node2');
    put('empty', 'node1');
    assert.deepEqual(start(bind(), {}, 2), ['node2', 'node2']);
    assert.equal(cluster.running('db')[0]!.ExpectedPaths?.Paths[0]?.Path, '/srv/db');
    lose('node2');
    cluster.removeNode('node2');
    assert.deepEqual(nodes(), []);
    assert.match(cluster.reasonsOf('db')[0]!, /the file \/srv\/db, last seen on node2/);
    put('file', 'node3');
    assert.deepEqual(nodes(), ['node3', 'node3']);
  });

  it('stays with a data file, even after the application has filled it with text', () => {
    put('data-file', 'node1', 'node2', 'node3');
    const [home] = start();
    put('file', 'node1', 'node2', 'node3');
    cluster.settle();
    assert.deepEqual(lose(home!), []);
  });

  it('fails over on a shared file system, but not to a node that has not mounted it', () => {
    put('directory', 'node1');
    put('shared', 'node2', 'node3');
    const [first] = start();
    const [second] = lose(first!);
    assert.deepEqual([first, second].sort(), ['node2', 'node3']);
    put('directory', second!);
    assert.deepEqual(crash(), []);
  });

  it('keeps its local data when another node mounts a share at that path', () => {
    put('directory', 'node1');
    start();
    put('shared', 'node2');
    assert.deepEqual(crash(), ['node1']);
  });

  it('keeps its data when a service that cannot join it is told to start empty', () => {
    put('directory', 'node1');
    start();
    assert.deepEqual(start(bind(), on('node2'), 1, 'sidecar'), []);
    assert.doesNotMatch(cluster.reasonsOf('sidecar')[0]!, /--start-empty/);
    assert.throws(() => cluster.startEmpty('sidecar'));
    assert.deepEqual(crash(), ['node1']);
  });

  it('waits if its project directory disappears', () => {
    put('directory', 'node1');
    start(bind(), { Labels: { 'shoal.project.paths': '{"/data":"./db"}' } });
    put('missing', 'node1');
    assert.deepEqual(crash(), []);
    put('empty', 'node1');
    assert.deepEqual(nodes(), ['node1']);
  });

  it('is not tied to another database by a service that reads the parent of both', () => {
    put('directory', 'node2');
    cluster.hostFiles.set('node3', '/srv/other', 'directory');
    cluster.create('backup', 1, mounting([bind('/srv', true)]));
    cluster.create('other', 1, mounting([bind('/srv/other')]));
    assert.deepEqual([start(), nodes('other'), nodes('backup').length], [['node2'], ['node3'], 1]);
  });

  it('stays with a writable uploaded file through crashes, but does not wait for it', () => {
    const Labels = { 'shoal.project.files': JSON.stringify({ '/data': `file:${'0'.repeat(64)}` }) };
    cluster.create('db', 1, { TaskTemplate: { ContainerSpec: { Image: 'db', Labels, Mounts: [bind()] } } });
    const home = nodes();
    for (let count = 0; count < 8; count++) assert.deepEqual(crash(), home);
    assert.equal(lose(home[0]!).length, 1);
  });

  const free: [string, MountInit, ServiceSpecInit?][] = [
    ['a socket', bind('/var/run/docker.sock')],
    ['a device', bind('/dev/dri')],
    ['an unpinned source', bind(), { Labels: { 'shoal.volume.unpinned': '/srv/db/' } }],
    ['an unpinned target', bind(), { Labels: { 'shoal.volume.unpinned': '/other, /data' } }],
    ['ignored placement', bind(), { Labels: { 'shoal.volume.placement': 'ignore' } }],
  ];
  for (const [what, mount, spec] of free) {
    it(`is not held by ${what}`, () => {
      const [home] = start(mount, spec);
      put('directory', home!);
      cluster.settle();
      assert.equal(lose(home!).length, 1);
    });
  }

  it('that is global runs on every node, unless a node lacks its file', () => {
    put('directory', 'node1');
    assert.equal(start(bind(), { Mode: { Global: {} } }).length, 3);
    cluster.hostFiles.set('node1', '/etc/agent.conf', 'file');
    cluster.hostFiles.set('node2', '/etc/agent.conf', 'unknown');
    assert.deepEqual(start(bind('/etc/agent.conf'), { Mode: { Global: {} } }, 1, 'agent'), ['node1', 'node2']);
  });
});
