import assert from 'node:assert/strict';
import { workIDOf } from '../../../../src/features/volume-data/changes/progress.js';
import { protectedVolumes } from '../../../../src/features/volume-data/protection/protected-volumes.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import { trash_ms } from '../../../../src/model/trash.js';
import type { VolumeCopy, VolumeDescription } from '../../../../src/model/types.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { isRemovedVolume } from '../../../../src/model/volume/copies.js';
import { eventually } from '../../../helpers/eventually.js';
import { localNodeID } from '../../../helpers/memory-backend.js';
import { RecoveringCluster } from '../../../helpers/recovering-cluster.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

describe('a volume that is removed', () => {
  let cluster: RecoveringCluster;
  beforeEach(async () => {
    cluster = await new RecoveringCluster().start();
    await cluster.addEmptyEngine();
  });
  afterEach(() => cluster.stop());

  const create = (name: string, source: string, flags = '') =>
    cluster.run(
      `shoal service create -d --no-resolve-image --name ${name} --mount source=${source},target=/data ${flags} db:1`,
    );
  const createInShop = (name: string, source: string, flags = '') =>
    create(name, source, `--label com.docker.stack.namespace=shop ${flags}`);
  const trash = async (headers = {}) => {
    const { Entries } = (await cluster.call('GET', '/shoal/trash', undefined, headers)).body;
    return (Entries as Record<string, string>[])
      .flatMap(({ Kind, Name, Node }) => (Kind === 'volume' ? `${Name} on ${Node}` : []))
      .sort();
  };
  const refusalOf = async (line: string) => {
    const { code, err } = await cluster.try(line);
    assert.equal(code, 1);
    return err;
  };
  const addVolume = (node: string, name: string, init: Partial<VolumeDescription> = {}) => {
    cluster.nodes.createVolume(node, name, init);
    cluster.settle();
  };
  const pass = (time_ms: number) => {
    cluster.nodes.now += time_ms;
    cluster.settle();
  };
  async function tokenOfShop() {
    const { body } = await cluster.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'operate', Stack: 'shop' });
    return { Authorization: `Bearer ${body.Token}` };
  }

  it('stays while a task runs with it, or waits for its node', async () => {
    await cluster.deploy('');
    const refusal = /the volume data on node1 is in use by the service db/;
    assert.match(await refusalOf('shoal volume rm data'), refusal);
    cluster.crash();
    assert.match(await refusalOf('shoal volume rm data'), refusal);
    assert.match(await refusalOf('shoal volume rm db'), /volume db not found/);
  });

  it('frees its name although it has a backup, and comes back by the printed command', async () => {
    await cluster.deploy('--volume-backup @daily --volume-backup-repository /backups --volume-backup-password key', []);
    await cluster.run('shoal volume backup data');
    await cluster.run('shoal service scale -d db=0');
    const output = await cluster.run('shoal volume rm data');
    assert.match(output, /^Moved volume data on node1 to the trash/);
    assert.deepEqual(await trash(), ['data on node1']);
    const { ID } = [...cluster.nodes.store.list('VolumeCopy')].find(({ Retired }) => Retired)!;
    assert.ok(protectedVolumes(cluster.nodes.store).get('node1')!.Names.includes(`shoal-copy-${ID}-data`));
    await cluster.run('shoal service scale -d db=1');
    assert.deepEqual(cluster.served(), ['empty']);
    assert.match(await cluster.run(commandIn(output)), /the present data on node1 goes to the trash/);
    assert.deepEqual([cluster.served(), await trash()], [[ID], ['data on node1']]);
  });

  it('replaces the volume with which its service has started on another node', async () => {
    await cluster.deploy('', ['node2']);
    await cluster.run('shoal service rm db && shoal volume rm data');
    await create('db', 'data', '--constraint node.id==node2');
    await cluster.run('shoal service update -d --constraint-rm node.id==node2 db');
    await cluster.run('shoal trash restore data');
    assert.deepEqual([cluster.nodes.nodesOf('db'), await trash()], [['node1'], ['data on node2']]);
  });

  it('replaces an earlier copy of itself with which its service has continued on another node', async () => {
    await cluster.deploy('', ['node2']);
    await cluster.run('shoal volume move data node2');
    await cluster.run('shoal service rm db && shoal volume rm data');
    const idOf = (isIt: (copy: VolumeCopy) => boolean) => [...cluster.nodes.store.list('VolumeCopy')].find(isIt)!.ID;
    const [earlier, removed] = [idOf(({ NodeID }) => NodeID === 'node1'), idOf(isRemovedVolume)];
    await cluster.run(`shoal trash restore ${earlier}`);
    await create('db', 'data');
    assert.deepEqual(cluster.served(), [earlier]);
    await cluster.run(`shoal trash restore ${removed}`);
    assert.deepEqual([cluster.served(), (await trash())[0]], [[removed], 'data on node1']);
  });

  describe('and whose restore fails', () => {
    const isPlaced = () => cluster.nodes.desiredUp('db')[0]!.NodeID !== '';
    beforeEach(async () => {
      await cluster.deploy('', ['node2']);
      await cluster.run('shoal service scale -d db=0');
      await cluster.run('shoal volume rm data');
      cluster.nodes.failure = 'no space';
      await cluster.run('shoal trash restore data');
      await cluster.run('shoal service scale -d db=1');
      pass(2 * trash_ms);
    });

    it('keeps its service waiting, does not expire, and comes back once the cause is fixed', async () => {
      assert.deepEqual([isPlaced(), await trash()], [false, ['data on node1']]);
      assert.equal((await cluster.problems('volume-promotion-failed'))[0]!.Details, 'no space');
      const [copy] = cluster.nodes.store.list('VolumeCopy');
      cluster.nodes.failure = '';
      pass(10_000);
      assert.deepEqual([cluster.served(), await trash()], [[copy!.ID], []]);
      assert.deepEqual(await cluster.problems('volume-promotion-failed'), []);
    });

    it('lets its service start empty by the command that the status names', async () => {
      await cluster.run(commandIn((await cluster.problems('volume-promotion-failed'))[0]!.Remedy));
      assert.ok(isPlaced());
    });
  });

  it('refuses the restore of its stack if its node has lost it, and is named once it is given up', async () => {
    await createInShop('shop_db', 'shop_data');
    await cluster.run('shoal stack rm --volumes shop');
    const [copy] = cluster.nodes.store.list('VolumeCopy');
    cluster.nodes.removeVolume('node1', `shoal-copy-${copy!.ID}-shop_data`);
    cluster.nodes.apply({ Operations: [{ Action: 'update', VolumeCopy: copy }], Time: '2020-01-01T00:00:00Z' });
    cluster.settle();
    const refusal = await refusalOf('shoal trash restore shop');
    assert.match(refusal, /node1 no longer has the data of shop_data/);
    await cluster.run(commandIn(refusal));
    assert.match(await cluster.run('shoal trash restore shop'), /shop_db starts without the data of shop_data/);
  });

  for (const [kind, flags] of [
    ['a plugin has its data', 'volume-driver=rexray'],
    ['it has a size limit', 'volume-opt=size=10G'],
  ])
    describe(`while ${kind}`, () => {
      const Engine = { Plugins: [{ Type: 'Volume', Name: 'rexray' }] };
      const exists = () => cluster.nodes.engine('node1').has('cloud');
      beforeEach(async () => {
        cluster.nodes.commit([
          {
            Action: 'observe',
            Node: { ID: 'node1', Description: { ...cluster.nodes.store.get('Node', 'node1')!.Description, Engine } },
          },
        ]);
        await create('db', `cloud,${flags}`);
        await cluster.run('shoal service scale -d db=0');
        assert.match(await refusalOf('shoal volume rm cloud'), /is in use by the service db/);
        await cluster.run('shoal service rm db');
        const { status, body } = await cluster.call('DELETE', '/volumes/cloud');
        assert.equal(status, 409);
        assert.match(await cluster.run(commandIn(body.message)), /keeps its name in the trash/);
      });

      it('is deleted only after seven days', async () => {
        pass(trash_ms - 600_000);
        assert.deepEqual([exists(), await trash()], [true, ['cloud on node1']]);
        pass(1_200_000);
        assert.deepEqual([exists(), cluster.nodes.store.count('VolumeCopy')], [false, 0]);
      });

      for (const successor of ['a local volume', 'one of the same kind'])
        it(`leaves the trash on all nodes once ${successor} has taken its name, and that stays`, async () => {
          const former = cluster.nodes.engine('node1').get('cloud');
          cluster.nodes.addNode('node2');
          addVolume('node2', 'cloud', former);
          await cluster.run('shoal volume rm --node node2 cloud');
          cluster.nodes.removeVolume('node1', 'cloud');
          if (successor !== 'a local volume') cluster.settle();
          addVolume('node1', 'cloud', successor === 'a local volume' ? {} : former);
          assert.deepEqual(await trash(), []);
          pass(2 * trash_ms);
          assert.deepEqual([exists(), cluster.nodes.engine('node2').has('cloud')], [true, true]);
        });

      it('is deleted if a leader of the previous release has ordered to set it aside', async () => {
        const [copy] = cluster.nodes.store.list('VolumeCopy');
        const Retired = { ...copy!.Retired, IsHeld: false };
        const work = { ID: workIDOf(copy!, 'set-aside'), Action: 'set-aside', NodeID: 'node1', CopyID: copy!.ID };
        cluster.nodes.commit([
          { Action: 'update', VolumeCopy: { ...copy, IsDiscarded: true, Retired } },
          { Action: 'create', VolumeWork: { ...work, Status: { State: 'failed', Err: 'it has a driver' } } },
        ]);
        cluster.nodes.settleNow();
        const { store } = cluster.nodes;
        assert.deepEqual([exists(), store.count('VolumeCopy'), store.count('VolumeWork')], [false, 0, 0]);
      });

      it('leaves the trash on all nodes if it is restored on one', async () => {
        cluster.nodes.addNode('node2');
        addVolume('node2', 'cloud', cluster.nodes.engine('node1').get('cloud'));
        await cluster.run(commandIn(await cluster.run('shoal volume rm --node node2 cloud')));
        pass(2 * trash_ms);
        assert.deepEqual([exists(), await trash()], [true, []]);
      });

      it('is not deleted by a node that returns after a service has mounted it again', async () => {
        cluster.nodes.addNode('node2');
        cluster.crash();
        pass(2 * trash_ms);
        await create('db', `cloud,${flags}`);
        cluster.nodes.setNodeState('node1', 'ready');
        cluster.settle();
        assert.deepEqual([exists(), cluster.nodes.store.count('VolumeWork')], [true, 0]);
      });
    });

  it("is not deleted by Docker's clients while another node has a plugin's data in use or in the trash", async () => {
    const removal = async () => (await cluster.call('DELETE', '/volumes/cloud')).status;
    cluster.nodes.addNode('node2', { Description: { Engine: { Plugins: [{ Type: 'Volume', Name: 'rexray' }] } } });
    for (const name of ['cloud', 'unused']) addVolume('node2', name, { Driver: 'rexray' });
    cluster.nodes.addNode(localNodeID);
    (await cluster.addEngine()).handle = ({ method, url }, response) =>
      response.writeHead(method === 'DELETE' ? 204 : 200).end(url!.includes('/containers/') ? '[]' : '{}');
    await create('db', 'cloud,volume-driver=rexray', '--constraint node.id==node2');
    assert.equal(await removal(), 409);
    addVolume(localNodeID, 'cloud', { Driver: 'rexray' });
    assert.equal(await removal(), 409);
    assert.equal((await cluster.call('DELETE', '/volumes/unused')).status, 204);
    await cluster.run('shoal volume rm unused');
    const { status, body } = await cluster.call('DELETE', '/volumes/unused');
    assert.equal(status, 409);
    await cluster.run(commandIn(body.message));
    assert.equal(cluster.nodes.engine('node2').has('unused'), false);
  });

  it('is protected from pruning again once it is restored', async () => {
    await cluster.deploy('', []);
    await cluster.run('shoal service rm db && shoal volume rm data');
    await cluster.run('shoal trash restore data');
    assert.deepEqual(protectedVolumes(cluster.nodes.store).get('node1')!.Names, ['data']);
  });

  it('is deleted after seven days, together with what a move has left of it', async () => {
    await cluster.deploy('', ['node2']);
    await cluster.run('shoal volume move data node2');
    await cluster.run('shoal service rm db && shoal volume rm data');
    pass(trash_ms - 600_000);
    assert.deepEqual(new Set(await trash()), new Set(['data on node1', 'data on node2']));
    pass(1_200_000);
    assert.equal(cluster.nodes.store.count('VolumeCopy'), 0);
  });

  it('is set aside by a node that was down once it returns, and its seven days begin then', async () => {
    await cluster.deploy('', ['node2']);
    cluster.addStandby('node2');
    cluster.crash();
    assert.match(
      await cluster.run('shoal service rm db && shoal volume rm data'),
      /node1 is down, and moves data when/,
    );
    assert.deepEqual(await trash(), ['data on node1', 'data on node2']);
    await create('db', 'data');
    assert.deepEqual([cluster.nodes.nodesOf('db'), cluster.served()], [['node2'], ['empty']]);
    pass(2 * trash_ms);
    cluster.nodes.setNodeState('node1', 'ready');
    cluster.settle();
    pass(trash_ms - 600_000);
    assert.deepEqual([cluster.nodes.engine('node1').has('data'), await trash()], [false, ['data on node1']]);
  });

  it('by a promotion that the owner has asked for expires too', async () => {
    await cluster.deploy('', ['node2']);
    cluster.addStandby('node2');
    await cluster.run('shoal volume promote --copy standby data');
    assert.deepEqual(await trash(), ['data on node1']);
    pass(trash_ms);
    assert.deepEqual(await trash(), []);
  });

  it('takes its standby copy along', async () => {
    await cluster.deploy('', ['node2']);
    cluster.addStandby('node2');
    await cluster.run('shoal service rm db && shoal volume rm data');
    await cluster.run('shoal trash empty data');
    assert.equal(cluster.nodes.store.count('VolumeCopy'), 0);
  });

  it('makes room for a move, by the command that the refusal prints', async () => {
    await cluster.deploy('', ['node2']);
    addVolume('node2', 'data');
    await cluster.run(commandIn(await refusalOf('shoal volume move --from node1 data node2')));
    await cluster.run('shoal volume move data node2');
    assert.deepEqual(cluster.nodes.nodesOf('db'), ['node2']);
  });

  it("goes to the trash from another node for Docker's clients too", async () => {
    cluster.nodes.addNode('node2');
    addVolume('node2', 'files');
    assert.equal((await cluster.call('DELETE', '/volumes/files')).status, 204);
    assert.deepEqual([cluster.nodes.engine('node2').has('files'), await trash()], [false, ['files on node2']]);
    assert.equal((await cluster.call('DELETE', '/volumes/files')).body.message, 'nothing here');
    await cluster.deploy('', []);
    assert.equal((await cluster.call('DELETE', '/volumes/data')).status, 409);
  });

  it("is an error for Docker's clients if its node cannot free the name", async () => {
    addVolume('node1', 'files');
    cluster.nodes.unresponsiveNodes.add('node1');
    const removal = cluster.call('DELETE', '/volumes/files');
    await eventually(() => cluster.nodes.store.count('VolumeWork') > 0, 'the node has its order');
    const [work] = cluster.nodes.store.list('VolumeWork');
    cluster.nodes.commit([{ Action: 'update', VolumeWork: { ...work, Status: { State: 'failed', Err: 'no space' } } }]);
    cluster.nodes.settleNow();
    const { status, body } = await removal;
    assert.deepEqual(
      [status, body.message],
      [503, 'node1 moves files to the trash once this error is fixed: no space'],
    );
  });

  it('is named when its disk is full, and stays', async () => {
    addVolume('node1', 'files');
    await cluster.run('shoal volume rm files');
    const Status = {
      State: 'ready' as const,
      Reasons: [reason('disk-low', { directory: '/', lacks: 'space', consumers: '' })],
    };
    cluster.nodes.commit([{ Action: 'observe', Node: { ID: 'node1', Status } }]);
    cluster.settle();
    const { Remedy, Command } = (await cluster.problems('node-disk-low'))[0]!.Alternatives!.at(-1)!;
    assert.match(Remedy, /The trash has 1 volume there/);
    assert.match(await cluster.run(Command!), /files +volume +node1/);
  });

  it('is not deleted by emptying the trash if it may be the last copy of data in use', async () => {
    await cluster.deploy('', ['node2']);
    await cluster.run('shoal volume move data node2');
    cluster.crash('node2');
    const output = await cluster.run('shoal trash empty');
    assert.ok((await trash()).includes('data on node1'));
    await cluster.run(commandIn(/data on node1 stays.*/.exec(output)![0], 'volume discard'));
    assert.ok(!(await trash()).includes('data on node1'));
  });

  describe('with its stack', () => {
    beforeEach(async () => {
      cluster.nodes.addNode('node2');
      await createInShop('shop_db', 'shop_data', '--mode global');
    });

    it('comes back with the stack, on each node that had one', async () => {
      await cluster.run('shoal stack rm --volumes shop');
      assert.deepEqual(await trash(), ['shop_data on node1', 'shop_data on node2']);
      const ids = Array.from(cluster.nodes.store.list('VolumeCopy'), ({ ID }) => ID);
      await cluster.run('shoal trash restore shop');
      const found = cluster.nodes
        .nodesOf('shop_db')
        .map((id) => cluster.nodes.contents.get(cluster.nodes.engine(id).get('shop_data')!));
      assert.deepEqual([found.sort(), await trash()], [ids.sort(), []]);
    });

    it("takes a global service's project directory along from each node, and its tasks wait for its return", async () => {
      const path = '/srv/shoal/shop/project/spool';
      const flags = `--mode global --mount type=bind,src=${path},dst=/spool -l 'shoal.project.paths={"/spool":"./spool"}'`;
      await createInShop('shop_agent', 'shop_state', flags);
      for (const id of ['node1', 'node2']) cluster.nodes.directories.add(`${id}:${directoryVolumeName(path)}`);
      await cluster.run('shoal stack rm --volumes shop');
      assert.deepEqual((await trash()).slice(0, 2), [`${path} on node1`, `${path} on node2`]);
      cluster.nodes.unresponsiveNodes.add('node2');
      await cluster.run('shoal trash empty shop_state && shoal trash restore shop');
      assert.deepEqual(cluster.nodes.nodesOf('shop_agent'), []);
      cluster.nodes.unresponsiveNodes.clear();
      cluster.settle();
      assert.deepEqual(
        [cluster.nodes.nodesOf('shop_agent').sort(), cluster.nodes.directories.size, await trash()],
        [['node1', 'node2'], 2, []],
      );
    });

    it('stays in place if the stack is restored before its node is back', async () => {
      const path = '/srv/shoal/shop/project/spool';
      const flags = `--mode global --mount type=bind,src=${path},dst=/spool -l 'shoal.project.paths={"/spool":"./spool"}'`;
      await cluster.run(
        `shoal service create -d --no-resolve-image --name shop_agent -l com.docker.stack.namespace=shop ${flags} agent:1`,
      );
      for (const id of ['node1', 'node2']) cluster.nodes.directories.add(`${id}:${directoryVolumeName(path)}`);
      const data = cluster.nodes.engine('node2').get('shop_data');
      cluster.crash('node2');
      await cluster.run('shoal stack rm --volumes shop');
      await cluster.run('shoal trash restore shop');
      assert.deepEqual([cluster.nodes.nodesOf('shop_agent'), await trash()], [['node1'], []]);
      assert.equal(cluster.nodes.store.volumeOn('node2', 'shop_data')!.IsGivenUp, false);
      cluster.nodes.setNodeState('node2', 'ready');
      cluster.settle();
      assert.deepEqual(cluster.nodes.nodesOf('shop_agent').sort(), ['node1', 'node2']);
      assert.equal(cluster.nodes.directories.size, 2);
      assert.equal(cluster.nodes.engine('node2').get('shop_data'), data);
    });

    it("can be kept in place by the stack's token too", async () => {
      const token = await tokenOfShop();
      cluster.crash('node2');
      await cluster.run('shoal stack rm shop && shoal volume rm --node node2 shop_data');
      const { status } = await cluster.call('POST', '/shoal/trash/shop_data/restore', undefined, token);
      assert.deepEqual([status, await trash()], [200, []]);
    });

    it('is not restored while a node that went down may have set it aside', async () => {
      await cluster.run('shoal stack rm shop');
      cluster.nodes.unresponsiveNodes.add('node2');
      const removal = cluster.try('shoal volume rm --node node2 shop_data');
      await eventually(() => cluster.nodes.store.count('VolumeWork') > 0, 'the node has its order');
      cluster.crash('node2');
      await removal;
      assert.match(await refusalOf('shoal trash restore shop'), /node2 has not set it aside yet/);
    });

    it('does not replace the volume of another replica when it is restored', async () => {
      await cluster.run('shoal stack rm shop');
      await cluster.run('shoal volume rm --node node2 shop_data');
      await cluster.run('shoal trash restore shop_data');
      const has = (id: string) => cluster.nodes.engine(id).has('shop_data');
      assert.deepEqual([has('node1'), has('node2'), await trash()], [true, true, []]);
    });

    it('stays if the stack has only borrowed it, or another service mounts it', async () => {
      addVolume('node1', 'lent');
      await createInShop('shop_web', 'lent');
      await create('report', 'shop_data', '--replicas 0');
      const output = await cluster.run('shoal stack rm --volumes shop');
      assert.match(output, /lent on node1 was not created by its stack/);
      assert.match(output, /shop_data on node2 is in use by the service report/);
      assert.deepEqual(await trash(), []);
    });

    it("is all that the stack's token can remove, see and restore", async () => {
      const token = await tokenOfShop();
      for (const name of ['lent', 'foreign', 'gone']) addVolume('node1', name);
      await createInShop('shop_web', 'lent');
      await cluster.run('shoal stack rm shop && shoal volume rm gone');
      const call = (method: string, path: string) => cluster.call(method, path, undefined, token);
      assert.equal((await call('DELETE', '/shoal/volumes/foreign')).status, 404);
      assert.equal((await call('DELETE', '/volumes/foreign')).status, 403);
      assert.match((await call('DELETE', '/shoal/volumes/lent')).text, /was not created by its stack/);
      assert.equal((await call('DELETE', '/shoal/volumes/shop_data?node=node2')).status, 200);
      assert.deepEqual(await trash(token), ['shop_data on node2']);
      assert.equal((await call('DELETE', '/shoal/stacks/shop/volumes')).status, 200);
      assert.deepEqual(await trash(token), ['shop_data on node1', 'shop_data on node2']);
      const [copy] = [...cluster.nodes.store.list('VolumeCopy')].filter(({ Stack }) => Stack === 'shop');
      assert.equal((await call('POST', `/shoal/trash/${copy!.ID}/restore`)).status, 200);
      cluster.settle();
      assert.equal((await call('DELETE', '/shoal/trash')).status, 200);
      assert.deepEqual(await trash(), ['gone on node1']);
    });
  });
});
