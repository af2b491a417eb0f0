import assert from 'node:assert/strict';
import { trash_ms } from '../../../../src/model/trash.js';
import { copyLabel, copyVolumeName } from '../../../../src/model/volume/copies.js';
import { receiptName, type SavedFiles, savedFilesLabel } from '../../../../src/model/volume/saved-files.js';
import { RecoveringCluster } from '../../../helpers/recovering-cluster.js';

describe("a container's files that a node has saved", () => {
  const copyID = 'task1-files';
  const volume = copyVolumeName(copyID, 'shop_db.1.files');
  let cluster: RecoveringCluster;
  let saved: SavedFiles;

  const trash = async (headers = {}): Promise<string[]> =>
    (await cluster.call('GET', '/shoal/trash', undefined, headers)).body.Entries.map(
      ({ Kind, Name, Node }: Record<string, string>) => [Kind, Name, Node].join(' ').trim(),
    );
  const restored = () =>
    [...cluster.nodes.store.list('VolumeChange')].map(({ Phase, Volumes, Restore, ToNodeID }) =>
      [Phase, ...Restore!.Sources, Volumes[0]!.Name, ToNodeID].join(' '),
    );
  function complete(fields: Partial<SavedFiles> = {}): void {
    const Labels = { [savedFilesLabel]: JSON.stringify({ ...saved, ...fields }) };
    cluster.nodes.createVolume('node1', receiptName(copyID), { Labels });
    cluster.settle();
  }
  async function tokenOf(Stack: string) {
    const { body } = await cluster.call('POST', '/shoal/tokens/create', { Name: Stack, Role: 'operate', Stack });
    return { Authorization: `Bearer ${body.Token}` };
  }

  beforeEach(async () => {
    cluster = await new RecoveringCluster().start();
    await cluster.addEmptyEngine();
    const flags = '--label com.docker.stack.namespace=shop --mount source=shop_data,target=/data';
    await cluster.run(`shoal service create -d --no-resolve-image --name shop_db ${flags} db:1`);
    const serviceID = cluster.nodes.store.byName('Service', 'shop_db')!.ID;
    const facts = { savedAt_ms: 0, size_bytes: 4, directories: ['/data'], isWhole: true, isBrief: false };
    saved = { copyID, containerID: 'c1', serviceID, name: 'shop_db.1.files', ...facts };
    cluster.nodes.createVolume('node1', volume, { Labels: { [copyLabel]: copyID, [savedFilesLabel]: '' } });
    cluster.settle();
  });
  afterEach(() => cluster.stop());

  it('are in the trash from their completion on, for seven days by the clock of the managers', async () => {
    assert.deepEqual(await trash(), []);
    complete();
    assert.deepEqual(await trash(), ['container shop_db.1.files node1']);
    cluster.nodes.unresponsiveNodes.add('node1'); // its engine would go on reporting them
    cluster.nodes.now += trash_ms;
    cluster.settle();
    assert.deepEqual(await trash(), []);
  });

  it('leave the trash when their node replaces them', async () => {
    complete();
    cluster.nodes.removeVolume('node1', volume);
    cluster.settle();
    assert.deepEqual(await trash(), []);
  });

  it("are listed and restored only for their stack's token", async () => {
    complete();
    const [own, other] = [await tokenOf('shop'), await tokenOf('blog')];
    assert.deepEqual([await trash(own), await trash(other)], [['container shop_db.1.files node1'], []]);
    const restore = async (headers: Record<string, string>) =>
      (await cluster.call('POST', `/shoal/trash/${copyID}/restore`, undefined, headers)).status;
    assert.deepEqual([await restore(other), await restore(own)], [404, 200]);
    cluster.settle();
    assert.deepEqual(restored(), ['done /data shop_data node1']);
    assert.deepEqual(await trash(own), ['volume shop_data node1', 'container shop_db.1.files node1']);
  });

  it('go into a volume of their own if no mount is where they were', async () => {
    complete({ directories: ['/app', '/app/uploads'], isWhole: false });
    const output = await cluster.run('shoal trash restore shop_db.1.files');
    assert.match(output, /shop_db has no volume where the files were/);
    assert.match(output, /last writes may be missing/);
    assert.deepEqual(restored(), ['done / shop_db.1.files node1']);
  });

  it('belong to their stack after its removal, and do not come back with it', async () => {
    await cluster.run('shoal service rm shop_db');
    complete();
    assert.ok((await trash(await tokenOf('shop'))).includes('container shop_db.1.files node1'));
    await cluster.run('shoal trash restore shop');
    assert.deepEqual([restored(), await trash()], [[], ['container shop_db.1.files node1']]);
  });
});
