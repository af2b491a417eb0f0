import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { pruneNode } from '../../../../src/features/disk-usage/prune-node.js';
import { copyName } from '../../../../src/model/service/image-name.js';
import { type Authority, createAuthority } from '../../../../src/security/certificates/authority.js';
import { callOnce } from '../../../../src/security/grpc-calls.js';
import { ImagePeer } from '../../../../src/worker/images/image-peer.js';
import { ImageNode } from '../../../helpers/worker/image-node.js';

const layer_bytes = 300_000;
const layer = () => randomBytes(layer_bytes);
const options = { registryFailed: false, signal: new AbortController().signal, onProgress: () => {} };

describe('the spare copy of an image', () => {
  const base = layer();
  let authority: Authority;
  let [builder, keeper, third] = [] as unknown as [ImageNode, ImageNode, ImageNode];

  before(async () => {
    authority = await createAuthority(Date.now());
  });
  beforeEach(async () => {
    const start = (number: number) => ImageNode.start(authority, number);
    [builder, keeper, third] = await Promise.all([start(1), start(2), start(3)]);
  });
  afterEach(() => Promise.all([builder, keeper, third].map((node) => node.stop())));

  const asLeader = (node: ImageNode) => ({
    credentials: builder.credentials.credentials({ nodeID: node.id }),
    timeout_ms: 60_000,
  });
  const save = (node: ImageNode, Image: string) =>
    callOnce('ImageSource', 'SaveSpare', node.address, { Image, BuiltFor: 'shop' }, asLeader(node));
  const offerOf = (node: ImageNode, Image: string) =>
    callOnce('ImageSource', 'Offer', node.address, { Image }, asLeader(node));
  const blobsOf = ({ directory }: ImageNode) =>
    readdirSync(join(directory, 'spares/blobs')).map((name) => join(directory, 'spares/blobs', name));
  const layersOf = (node: ImageNode) => blobsOf(node).filter((path) => statSync(path).size >= layer_bytes);

  function build(...layers: Buffer[]) {
    const id = builder.store.add('app:latest', layers);
    const reference = `app:latest@${id}`;
    builder.store.add(copyName(reference), layers);
    return { id, reference, name: copyName(reference), layers };
  }
  async function readsFrom(reader: ImageNode, ImageID: string, source: ImageNode): Promise<void> {
    await source.allow(reader, ImageID);
    reader.find = async () => ({ ImageID, IsLocal: true, Locations: [source.location] });
  }

  it('outlasts a prune of the engine, which gets it back for a task without any manager', async () => {
    const [built, pinned] = [build(base, layer()), build(base, Buffer.from('small'))];
    const key = `app:latest@${(await builder.store.find('app:latest'))!.key}`;
    for (const reference of [built.reference, key]) await save(builder, reference);
    builder.store.images.clear();
    builder.find = () => assert.fail('a manager was asked');
    assert.equal(await builder.images.findCopy(`docker.io/library/${built.reference}`), built.name);
    assert.deepEqual(builder.store.images.get(built.name)!.layers, built.layers);
    assert.equal(await builder.images.keep(key), copyName(key));
    assert.deepEqual(builder.store.images.get(copyName(key))!.layers, pinned.layers);
  });

  it("stays out of a second node's engine, and reaches a third node from there with its stack", async () => {
    const { id, reference, name, layers } = build(base, layer());
    await readsFrom(keeper, id, builder);
    for (const node of [builder, keeper]) await save(node, reference);
    assert.deepEqual([keeper.store.images.size, builder.store.exports], [0, 1]);
    const { ImageID, IsLocal, BuiltFor } = await offerOf(keeper, reference);
    assert.deepEqual([ImageID, IsLocal, BuiltFor], [id, true, 'shop']);
    await readsFrom(third, id, keeper);
    assert.equal(await third.images.fetch(reference, options), name);
    assert.deepEqual(third.store.images.get(name)!.layers, layers);
  });

  it('shares layers with other versions, on disk and on the way', async () => {
    const { read } = ImagePeer.prototype;
    let reads = 0;
    ImagePeer.prototype.read = function (...args) {
      reads++;
      return read.apply(this, args);
    };
    const versions = [build(base, layer()), build(base, layer())];
    try {
      for (const { id, reference } of versions) {
        await readsFrom(keeper, id, builder);
        await save(keeper, reference);
      }
    } finally {
      ImagePeer.prototype.read = read;
    }
    assert.deepEqual([reads, layersOf(keeper).length], [3, 3]);
    await keeper.images.findCopy(versions[1]!.reference);
    assert.deepEqual(keeper.store.images.get(versions[1]!.name)!.layers, versions[1]!.layers);
  });

  it('is made from a node that has just received only the layers that it lacked', async () => {
    const { id, reference } = build(base, layer());
    third.store.add('base', [base]);
    await readsFrom(third, id, builder);
    await third.images.fetch(reference, options);
    await readsFrom(keeper, id, third);
    await save(keeper, reference);
    assert.equal(layersOf(keeper).length, 2);
  });

  it('goes with a prune of Shoal only if nothing needs it, and leaves the layers of others', async () => {
    const [old, current] = [build(base, layer()), build(base, layer())];
    for (const { reference } of [old, current]) await save(builder, reference);
    builder.store.images.clear();
    builder.unused = [old.reference];
    const prune = (DryRun: boolean) => pruneNode(builder.images.unused, builder.store.disk, { DryRun, Untagged: true });
    const planned = await prune(true);
    assert.equal(layersOf(builder).length, 3);
    assert.deepEqual(await prune(false), planned);
    assert.deepEqual([layersOf(builder).length, Math.floor(planned.Reclaimed / layer_bytes)], [2, 1]);
    assert.equal(await builder.images.findCopy(old.reference), undefined);
    assert.equal(await builder.images.findCopy(current.reference), current.name);
  });

  for (const [damage, spoil] of [
    ['truncated', (path: string) => truncateSync(path, 1_000)],
    ['deleted', (path: string) => rmSync(path)],
  ] as const)
    it(`is given up if a file of it is ${damage}, and can be made again`, async () => {
      const { id, reference, name } = build(base);
      await readsFrom(keeper, id, builder);
      await save(keeper, reference);
      spoil(layersOf(keeper)[0]!);
      assert.equal(await keeper.images.findCopy(reference), undefined);
      assert.equal((await offerOf(keeper, reference)).ImageID, '');
      await save(keeper, reference);
      assert.equal(await keeper.images.findCopy(reference), name);
    });

  it('is not made of an image whose layer differs from its digest', async () => {
    const { reference, layers } = build(layer());
    layers[0]!.fill(0);
    await assert.rejects(save(builder, reference), /of the image is damaged/);
    assert.deepEqual(blobsOf(builder), []);
  });

  it('leaves the reserve of the disk free, and is not exported again until there is more space', async () => {
    const { reference } = build(base);
    const { bavail, bsize } = await statfs(builder.directory);
    Object.assign(builder.diskReserve, { bytes: 2 * bavail * bsize, share: 2 });
    for (const _attempt of [1, 2]) await assert.rejects(save(builder, reference), /not enough disk space/);
    assert.deepEqual([builder.store.exports, blobsOf(builder)], [1, []]);
  });

  it('is not made of an image that has no name in the registry that it is asked for by', async () => {
    const id = builder.store.add('bank.test/api:2', [base]);
    await assert.rejects(save(builder, `shop.test/api:2@${id}`), /no available node has the image/);
  });
});
