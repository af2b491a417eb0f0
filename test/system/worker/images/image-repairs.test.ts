import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultDiskReserve } from '../../../../src/model/node/disks.js';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import { seededRandom } from '../../../../src/model/random.js';
import { DockerImages } from '../../../../src/worker/engine/docker-images.js';
import { FlushedImages } from '../../../../src/worker/images/flushed-images.js';
import { ImageCopies } from '../../../../src/worker/images/image-copies.js';
import { ImageRepairs } from '../../../../src/worker/images/image-repairs.js';
import type { FetchOptions } from '../../../../src/worker/images/image-transfer.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { MemoryImageStore } from '../../../helpers/worker/image-node.js';
import { silentLog as log } from '../../../helpers/worker/worker-node.js';

const base = Buffer.from('base');
const layersOf = (name: string) => [base, Buffer.from(name)];

describe('images after a power cut', () => {
  let directory: string;
  let clock: ManualClock;
  let store: MemoryImageStore;
  let limitations: NodeLimitations;
  let flushed: FlushedImages;
  let copies: ImageCopies;
  let repairs: ImageRepairs;
  let hasPeer: boolean;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-repairs-'));
    [clock, store, hasPeer] = [new ManualClock(), new MemoryImageStore(), true];
    return startDaemon('first boot');
  });
  afterEach(async () => {
    await flushed.close();
    rmSync(directory, { recursive: true });
  });

  async function fetch(name: string, { replaces }: Partial<FetchOptions> = {}) {
    if (!hasPeer) return undefined;
    await replaces?.discard();
    const id = store.add(name, layersOf(name));
    await copies.add({ name, originID: id, localID: id, isLocal: true });
    return name;
  }

  async function startDaemon(boot: string): Promise<void> {
    await flushed?.close();
    limitations = new NodeLimitations(clock);
    const options = { store, clock, log, limitations, random: seededRandom(1) };
    flushed = new FlushedImages(join(directory, 'flushed.json'), options, boot);
    copies = new ImageCopies(join(directory, 'copies.json'), log);
    repairs = new ImageRepairs({
      ...options,
      flushed,
      copies,
      receiver: { fetch },
      diskReserve: defaultDiskReserve,
      closed: new AbortController().signal,
    });
    await flushed.isSuspect('');
  }

  function cutPower(): Promise<void> {
    store.damagedLayers = [base];
    return startDaemon('second boot');
  }

  const prepare = (name: string) => repairs.prepare({ name, reference: name, pull: undefined, onProgress: () => {} });
  const limitationCodes = () => limitations.list().map(({ Code }) => Code);

  it('are not read if a task has used them, nor after a restart of the daemon alone', async () => {
    await fetch('a:1');
    await startDaemon('first boot');
    await prepare('a:1');
    await startDaemon('second boot');
    await prepare('a:1');
    assert.equal(store.verifications, 0);
  });

  it('are replaced under all their names, also after one more reboot', async () => {
    await store.tag(store.add('a:1', layersOf('a:1')), 'mine:1');
    await cutPower();
    await flushed.flushIfNew('');
    await startDaemon('third boot');
    await prepare('a:1');
    await prepare('a:1');
    assert.deepEqual([store.damagedLayers, [...store.images.keys()], store.verifications], [[], ['a:1', 'mine:1'], 2]);
  });

  it('are kept and refused if nobody else has them, even copies', async () => {
    await fetch('a:1');
    hasPeer = false;
    await cutPower();
    for (const _attempt of [1, 2]) await assert.rejects(prepare('a:1'), /a:1 is damaged .* no other node provides it/);
    assert.deepEqual([store.images.size, store.verifications], [1, 1]);
  });

  it('are repaired if they reuse a layer of an interrupted pull', async () => {
    await new Promise((begun) => void flushed.whileArriving('a:1', () => new Promise(begun)));
    await cutPower();
    await fetch('a:1');
    await prepare('a:1');
    assert.deepEqual(store.damagedLayers, []);
  });

  it('are repaired if two share the damaged layer', async () => {
    await Promise.all([fetch('a:1'), fetch('b:1')]);
    await cutPower();
    await assert.rejects(prepare('a:1'), /keeps its damaged layer/);
    await prepare('b:1');
    await clock.advance(5_000);
    await fetch('a:1');
    await prepare('a:1');
    assert.deepEqual(store.damagedLayers, []);
  });

  it('are used, with a limitation, if they cannot be verified', async () => {
    await fetch('a:1');
    await cutPower();
    store.findDamage = () => Promise.reject(new Error('no space left on device'));
    await prepare('a:1');
    assert.deepEqual(limitationCodes(), ['images-unverified']);
    await store.remove('a:1');
    await clock.advance(30_000);
    assert.deepEqual(limitationCodes(), []);
  });

  it('are not exported for verification if the copy would use up the disk reserve', async () => {
    await fetch('a:1');
    await cutPower();
    const responses: Record<string, unknown> = { info: { DockerRootDir: directory } };
    const requests = { run: async (what: string) => responses[what] ?? { Size: 2 ** 52 } };
    const engine = new DockerImages({} as never, requests as never);
    store.findDamage = engine.findDamage.bind(engine);
    await prepare('a:1');
    assert.deepEqual(limitationCodes(), ['images-unverified']);
    assert.match(limitations.list()[0]!.Reason, /not enough disk space/);
  });

  it('do not take a tag back from an image that was built during the repair', async () => {
    await store.tag(store.add('a:1', layersOf('a:1')), 'mine:1');
    await cutPower();
    const discard = store.discard.bind(store);
    let built = '';
    store.discard = (id) => {
      built = store.add('mine:1', [Buffer.from('new')]);
      return discard(id);
    };
    await prepare('a:1');
    assert.equal((await store.find('mine:1'))?.id, built);
  });

  describe('whose registry fails after they were removed', () => {
    async function repair(): Promise<string> {
      await store.tag(store.add('a:1', layersOf('a:1')), 'mine:1');
      await cutPower();
      const find = store.find.bind(store);
      store.find = (name) => find(name).then((image) => image && { ...image, digest: 'sha256:1', isLocal: false });
      const pull = async () => store.images.size > 0 || Promise.reject(new Error('too many requests'));
      return repairs.prepare({ name: 'a:1', reference: 'a:1', pull, onProgress: () => {} });
    }

    it('come from another node', async () => {
      await repair();
      assert.deepEqual([store.damagedLayers, [...store.images.keys()]], [[], ['a:1', 'mine:1']]);
    });

    it('are reported with their lost tags if no node has them', async () => {
      hasPeer = false;
      await assert.rejects(repair(), /removed with its tags a:1, mine:1, and then its pull failed/);
    });
  });

  it('are flushed without a task within five minutes', async () => {
    let flushes = 0;
    store.flush = async () => void flushes++;
    flushed.start();
    await clock.advance(1_000);
    store.add('a:1', layersOf('a:1'));
    await clock.advance(300_000);
    assert.equal(flushes, 1);
  });

  it('are pulled and used if the engine cannot list them', async () => {
    store.list = () => Promise.reject(new Error('a broken record'));
    await startDaemon('second boot');
    assert.equal(await prepare(String(await flushed.whileArriving('a:1', () => fetch('a:1')))), 'a:1');
    await clock.advance(20_000);
    assert.deepEqual(limitationCodes(), ['images-unflushed']);
  });

  it('are used, with a limitation, while they cannot be flushed', async () => {
    store.flush = () => Promise.reject(new Error('EIO'));
    await fetch('a:1');
    await prepare('a:1');
    await clock.advance(120_000);
    assert.deepEqual(limitationCodes(), ['images-unflushed']);
    store.flush = async () => {};
    await clock.advance(30_000);
    await eventually(() => limitationCodes().length === 0);
  });
});
