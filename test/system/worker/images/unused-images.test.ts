import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import winston from 'winston';
import { defaultDiskReserve } from '../../../../src/model/node/disks.js';
import { ImageArchive } from '../../../../src/worker/images/archive.js';
import { UnusedImages } from '../../../../src/worker/images/expiry/unused-images.js';
import { ImageCopies } from '../../../../src/worker/images/image-copies.js';
import { SpareStore } from '../../../../src/worker/images/spare-store.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { MemoryImageStore } from '../../../helpers/worker/image-node.js';

const hour_ms = 3_600_000;
const copied = 'web:shoal-0123456789ab';
const needed = 'web:shoal-ba9876543210';
const rebuilt = 'app:shoal-0123456789ab';
/** A user has pulled the same image by its digest. */
const pulled = 'db:shoal-0123456789ab';
/** A user may have pulled it since, which engines do not tell. */
const plain = 'postgres:16';

describe('unused images', () => {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-unused-'));
  after(() => rmSync(directory, { recursive: true, force: true }));

  it('are removed if the cluster brought and named them, once nothing has needed them for an hour', async () => {
    const log = winston.createLogger({ silent: true });
    const clock = new ManualClock();
    const store = new MemoryImageStore();
    const find = store.find.bind(store);
    store.find = async (name) => {
      const found = await find(name);
      return found && { ...found, isLocal: name !== pulled };
    };
    const copies = new ImageCopies(join(directory, 'copies.json'), log);
    for (const name of [copied, needed, rebuilt, pulled, plain, 'own']) {
      const localID = store.add(name, [Buffer.from(name)]);
      if (name !== 'own') await copies.add({ name, localID, originID: localID, isLocal: true });
    }
    store.add(rebuilt, [Buffer.from('by a user')]);
    const asked: string[][] = [];
    const findUnused = async (names: string[]) => {
      asked.push(names.filter((name) => !name.startsWith('sha256:')));
      return { Names: names.filter((name) => name !== needed), Expiry: '' };
    };
    const spares = new SpareStore(join(directory, 'spares'), { diskReserve: defaultDiskReserve, log });
    const unused = new UnusedImages({
      store,
      copies,
      spares,
      directory,
      findUnused,
      retention_ms: hour_ms,
      clock,
      log,
    });
    await clock.advance(hour_ms);
    await eventually(() => asked.length === 1 && clock.waiting === 1, 'the first check ended');
    assert.deepEqual([...store.images.keys()], [copied, needed, rebuilt, pulled, plain, 'own']);
    await clock.advance(hour_ms);
    await eventually(() => asked.length === 2 && clock.waiting === 1, 'the second check ended');
    assert.deepEqual([...store.images.keys()], [needed, rebuilt, pulled, plain, 'own']);
    assert.deepEqual(asked[0], [copied, needed]);
    assert.deepEqual(
      (await new ImageCopies(join(directory, 'copies.json'), log).all()).map(({ name }) => name),
      [needed, pulled, plain],
    );
    unused.stop();
  });

  it('lose their spares in the same way, also if the engine no longer has them', async () => {
    const [log, clock, store] = [winston.createLogger({ silent: true }), new ManualClock(), new MemoryImageStore()];
    const spares = new SpareStore(join(directory, 'spares'), { diskReserve: defaultDiskReserve, log });
    const archive = ImageArchive.toReceive({ Files: [] }, directory, defaultDiskReserve, new Set());
    const [old, current] = ['web:1@sha256:01', 'web:1@sha256:02'];
    for (const image of [old, current])
      await spares.save(image, '', async () => ({ archive, originID: image, release() {} }));
    const findUnused = async (names: string[]) => ({ Names: names.filter((name) => name !== current), Expiry: '' });
    const copies = new ImageCopies(join(directory, 'no-copies.json'), log);
    const unused = new UnusedImages({
      store,
      copies,
      spares,
      directory,
      findUnused,
      retention_ms: hour_ms,
      clock,
      log,
    });
    for (const left of [[old, current], [current]]) {
      await clock.advance(hour_ms);
      await eventually(() => clock.waiting === 1, 'the check ended');
      assert.deepEqual(
        (await spares.all()).map(({ reference }) => reference),
        left,
      );
    }
    unused.stop();
  });
});
