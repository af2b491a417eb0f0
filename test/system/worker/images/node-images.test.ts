import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { RepositoryUse } from '../../../../src/features/volume-data/machine/backup-machine.js';
import { loadImages } from '../../../../src/features/volume-data/recovery/load-images.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { defaultDiskReserve, parseDiskReserve } from '../../../../src/model/node/disks.js';
import { type Authority, createAuthority } from '../../../../src/security/certificates/authority.js';
import { requireSpace } from '../../../../src/worker/images/free-space.js';
import { ImagePeer } from '../../../../src/worker/images/image-peer.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { ImageNode } from '../../../helpers/worker/image-node.js';

const layer = () => randomBytes(3_000_000);
const options = { registryFailed: false, signal: new AbortController().signal, onProgress: () => {} };

describe('images between nodes', () => {
  let authority: Authority;
  let nodes: ImageNode[] = [];

  before(async () => {
    authority = await createAuthority(Date.now());
  });
  beforeEach(async () => {
    nodes = [];
    for (const number of [1, 2, 3, 4]) nodes.push(await ImageNode.start(authority, number));
  });
  afterEach(() => Promise.all(nodes.map((node) => node.stop())));

  /** The node gets the image from these, as managers would tell it. */
  const readsFrom = async (reader: ImageNode, ImageID: string, ...sources: ImageNode[]) => {
    for (const source of sources) await source.allow(reader, ImageID);
    reader.find = async () => ({ ImageID, IsLocal: true, Locations: sources.map(({ location }) => location) });
  };

  it('arrive as they are', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const id = source.store.add('app', [layer(), Buffer.from('small'), layer()]);
    await readsFrom(reader, id, source);
    assert.equal(await reader.images.fetch('app', options), 'app');
    assert.deepEqual(reader.store.images.get('app'), source.store.images.get('app'));
  });

  it('are found by an ID as the digest of another registry only if they were built by hand', async () => {
    const { store, images } = nodes[0]!;
    const id = store.add('bank.test/api:2', [Buffer.from('private')]);
    const manual = (await store.find(id))!;
    async function find(name: string, fields: object) {
      store.find = async (reference) => (reference === id ? { ...manual, ...fields } : undefined);
      return [await images.findCopy(`${name}@${id}`), (await images.locate(`${name}@${id}`))?.id];
    }
    assert.deepEqual(await find('shop.test/api:2', {}), [id, id]);
    assert.equal(await images.findCopy(`shop.test/api:2@${id}`, true), undefined);
    assert.equal(await images.findCopy(`bank.test/api:1@${id}`, true), id);
    for (const fields of [{ isLocal: false }, { builtFor: 'bank' }]) {
      assert.deepEqual(await find('shop.test/api:2', fields), [undefined, undefined]);
      for (const name of ['bank.test/api:1', 'api:1']) assert.deepEqual(await find(name, fields), [id, id]);
    }
    store.list = async () => [{ id, names: [] }];
    assert.deepEqual(await find('bank.test/api:1', { isLocal: false }), [id, id]);
    assert.deepEqual(await find('shop.test/api:2', { builtFor: 'bank' }), [undefined, undefined]);
  });

  it('are backed up from the node where their tag has moved, and restored although other snapshots fail to load', async () => {
    const [source, manager, { store }] = nodes as [ImageNode, ImageNode, ImageNode];
    assert.equal(await manager.images.locate('app:1'), undefined);
    await readsFrom(manager, source.store.add('app:1', [layer()]), source);
    await manager.images.fetch('app:1', options);
    await readsFrom(manager, source.store.add('app:1', [layer()]), source);
    let archive: Buffer;
    await (await manager.images.locate('app:1'))!.readArchive(
      options.signal,
      async (stream) => (archive = await buffer(stream)),
    );
    async function streamDump({ onData }: RepositoryUse, id: string) {
      if (id === 'missing') throw new Error('no such pack');
      await onData!(id === 'damaged' ? Buffer.alloc(2 ** 20, 'x') : archive);
    }
    const Images = ['missing', 'damaged', 'app', 'other'].map((ID) => ({ Reference: `${ID}:1`, Snapshot: { ID } }));
    const use = { signal: options.signal } as RepositoryUse;
    const results = await loadImages(store, { streamDump }, use, complete('RecoveryInfo', { Images }));
    assert.match(
      results.map((one) => one.Error).join('\n'),
      /^no such pack\n.+\n\nits snapshot contains a different image$/,
    );
    assert.deepEqual(store.images, source.store.images);
  });

  it('are passed on by nodes that still receive them, so that the source sends them once', async () => {
    const [source, ...readers] = nodes as [ImageNode, ...ImageNode[]];
    const id = source.store.add('app', [layer(), layer()]);
    for (const [at, reader] of readers.entries()) await readsFrom(reader, id, nodes[at]!);
    await Promise.all(readers.reverse().map((reader) => reader.images.fetch('app', options)));
    for (const { store } of readers) assert.deepEqual(store.images.get('app'), source.store.images.get('app'));
    assert.deepEqual(
      nodes.map(({ store }) => store.exports),
      [1, 0, 0, 0],
    );
  });

  it('travel without the layers that the node has', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const [base, old, changed] = [layer(), layer(), layer()];
    reader.store.add('app:1', [base, old]);
    const id = source.store.add('app:2', [base, changed]);
    await readsFrom(reader, id, source);
    await reader.images.fetch('app:2', options);
    assert.deepEqual(reader.store.images.get('app:2')?.layers, [base, changed]);
    assert.equal(reader.store.loadedFiles.filter((name) => name.startsWith('blobs/')).length, 1);
  });

  it('go on from another node when the connection breaks', async () => {
    const [source, relay, reader, other] = nodes as [ImageNode, ImageNode, ImageNode, ImageNode];
    const layers = [layer(), layer(), layer()];
    const id = source.store.add('app', layers);
    other.store.add('app', layers);
    await readsFrom(reader, id, source, other);
    const progress = source.store.export.bind(source.store);
    let stopped: Promise<void> | undefined;
    source.store.export = async (...args) => {
      await progress(...args);
      stopped = new Promise((resolve) => setImmediate(() => source.stop().then(resolve)));
    };
    await reader.images.fetch('app', options);
    await stopped;
    assert.deepEqual(reader.store.images.get('app')?.layers, layers);
    assert.equal(relay.store.images.size, 0);
  });

  it('are refused to nodes that no manager sent', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const id = source.store.add('app', [layer()]);
    let searches = 0;
    reader.find = async () => {
      searches += 1;
      return { ImageID: searches === 1 ? id : 'other', IsLocal: true, Locations: [source.location] };
    };
    await assert.rejects(reader.images.fetch('app', options), /image app changed while it was read/);
    assert.equal(source.store.exports, 0);
    assert.equal(reader.store.images.size, 0);
  });

  it('are waited for while there is no leader, unless a registry can only have the same', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const id = source.store.add('app', [layer()]);
    await source.allow(reader, id);
    let searches = 0;
    reader.find = async () => {
      searches += 1;
      if (searches <= 2) throw new ShoalError('no-leader', 'no leader yet');
      return { ImageID: id, IsLocal: true, Locations: [source.location] };
    };
    assert.equal(await reader.images.fetch(`app@${id}`, options), undefined);
    const shown: string[] = [];
    const onProgress = (text: string) => shown.push(text);
    assert.equal(await reader.images.fetch('app', { ...options, onProgress }), 'app');
    assert.deepEqual(shown, ['waiting for managers to report which nodes have the image: no leader yet', '']);
  });

  it('come from registries as long as managers do not know the call', async () => {
    const [reader] = nodes as [ImageNode];
    reader.find = async () => {
      throw new ShoalError('not-supported', 'an older version');
    };
    assert.equal(await reader.images.fetch('app', options), undefined);
    await assert.rejects(reader.images.fetch('app', { ...options, registryFailed: true }), /an older version/);
  });

  it('are exported again after the disk of their node was full', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const layers = [layer(), layer()];
    const id = source.store.add('app', layers);
    await readsFrom(reader, id, source);
    const exportImage = source.store.export.bind(source.store);
    let attempts = 0;
    source.store.export = async (image, signal, read) => {
      attempts += 1;
      if (attempts === 1) symlinkSync('/dev/full', join(source.directory, 'archives', '1', '0'));
      await exportImage(image, signal, read);
    };
    assert.equal(await reader.images.fetch('app', options), 'app');
    assert.equal(attempts, 2);
    assert.deepEqual(reader.store.images.get('app')?.layers, layers);
  });

  it('are refused when they do not fit on the disk', async () => {
    await assert.rejects(
      requireSpace(tmpdir(), defaultDiskReserve, 2 ** 60),
      /not enough disk space in .* for the image: 1099511627776 MiB are needed/,
    );
    const { bavail, bsize } = await statfs(tmpdir());
    await assert.rejects(requireSpace(tmpdir(), defaultDiskReserve, bavail * bsize), /MiB must stay free/);
    await requireSpace(tmpdir(), defaultDiskReserve, 1);
  });

  it('are refused by a node whose --min-free-disk they would use up', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    await readsFrom(reader, source.store.add('app', [layer()]), source);
    Object.assign(reader.diskReserve, parseDiskReserve('1p'));
    await assert.rejects(reader.images.fetch('app', options), /3 MiB are needed, .* must stay free/);
    Object.assign(reader.diskReserve, parseDiskReserve('0'));
    assert.equal(await reader.images.fetch('app', options), 'app');
  });

  it('are not exported by a node whose --min-free-disk they would use up', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const id = source.store.add('app', [layer()]);
    await readsFrom(reader, id, source);
    Object.assign(source.diskReserve, parseDiskReserve('1p'));
    const peer = new ImagePeer(source.location, reader.credentials, new ManualClock());
    await assert.rejects(peer.describe(id, options.signal), /must stay free/).finally(() => peer.close());
  });

  /** Resolves when the node has begun an export, which goes on until it is cancelled. */
  const hangingExport = ({ store }: ImageNode) =>
    new Promise<void>((resolve) => {
      store.export = async (_id, signal) => {
        resolve();
        await once(signal, 'abort');
        throw new ShoalError('unavailable', 'an export was cancelled');
      };
    });

  it('are not waited for without end while a node exports them', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const id = source.store.add('app', [layer()]);
    await source.allow(reader, id);
    const exporting = hangingExport(source);
    const clock = new ManualClock();
    const peer = new ImagePeer(source.location, reader.credentials, clock);
    const described = assert.rejects(peer.describe(id, options.signal), /no description of the image within 600 s/);
    await exporting;
    await clock.advance(600_000);
    await described;
    peer.close();
  });

  it('do not delay the stop of a node that still exports them', async () => {
    const [source, reader] = nodes as [ImageNode, ImageNode];
    const id = source.store.add('app', [layer()]);
    await readsFrom(reader, id, source);
    const exporting = hangingExport(source);
    const abort = new AbortController();
    const fetched = assert.rejects(reader.images.fetch('app', { ...options, signal: abort.signal }), /was cancelled/);
    await exporting;
    await source.images.close();
    abort.abort();
    await fetched;
  });
});
