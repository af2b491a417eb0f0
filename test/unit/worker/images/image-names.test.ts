import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import winston from 'winston';
import { copyName } from '../../../../src/model/service/image-name.js';
import { imageKey } from '../../../../src/worker/engine/image-key.js';
import { ImageCopies } from '../../../../src/worker/images/image-copies.js';
import { ImageNames } from '../../../../src/worker/images/image-names.js';
import { PinnedImages } from '../../../../src/worker/images/pinned-images.js';
import { MemoryImageStore } from '../../../helpers/worker/image-node.js';

const app = 'app:latest';

describe('the names of a node’s images', () => {
  const log = winston.createLogger({ silent: true });
  let directory: string;
  let store: MemoryImageStore;
  let names: ImageNames;
  let now_ms: number;
  const open = () => new ImageNames(join(directory, 'names.json'), { store, clock: { now: () => now_ms }, log });
  const load = (content: string) => store.add(app, [Buffer.from(content)]);
  const namedAt = async () => (await names.find('app'))?.namedAt_ms;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-names-'));
    store = new MemoryImageStore();
    store.now = () => now_ms;
    now_ms = 100;
    names = open();
  });
  afterEach(async () => {
    await names.close();
    rmSync(directory, { recursive: true, force: true });
  });

  it('date from the event of a load, also when the engine has forgotten it', async () => {
    store.namings.push({ id: load('one'), name: '', at_ms: 50 });
    assert.equal(await namedAt(), 50);
    store.namings = [];
    assert.equal(await namedAt(), 50);
  });

  it('are newer than the last look if they have changed without a trace, across a restart too', async () => {
    load('one');
    await namedAt();
    await names.close();
    names = open();
    now_ms = 200;
    load('two');
    assert.equal(await namedAt(), 101);
  });

  it('get newer by a tag of that name, and by no other', async () => {
    const id = load('one');
    await store.tag(id, app);
    now_ms = 200;
    await store.tag(id, 'app:backup');
    assert.equal(await namedAt(), 100);
    await store.tag(id, app);
    store.namings = [];
    now_ms = 300;
    await store.tag(id, app);
    store.namings = [];
    assert.equal(await namedAt(), 300);
  });

  it('may move on while a pinned image stays, and get no newer by that', async () => {
    const copies = new ImageCopies(join(directory, 'copies.json'), log);
    const pinned = new PinnedImages({ store, copies, names });
    await store.tag(load('one'), app);
    const reference = `${app}@${(await store.find(app))?.key}`;
    now_ms = 200;
    assert.equal(await pinned.keep(reference), app);
    store.namings = [];
    assert.equal(await namedAt(), 100);
    load('two');
    assert.equal(await pinned.keep(reference), copyName(reference));
    assert.equal(await pinned.keep(`${app}@sha256:${'0'.repeat(64)}`), undefined);
  });
});

describe('the key of an image', () => {
  const image = { Os: 'linux', Architecture: 'amd64', RootFS: { Layers: ['sha256:1'] } };
  const Config = { Env: ['A=1'], Labels: { a: '1', b: '2' } };

  it('is the same however an engine shows it', () => {
    const verbose = { Hostname: '', Image: 'sha256:2', Cmd: null, User: '', Volumes: {}, Entrypoint: [] };
    assert.equal(
      imageKey({ ...image, Config: { ...verbose, Labels: { b: '2', a: '1' }, Env: ['A=1'] } }),
      imageKey({ ...image, Config }),
    );
  });

  it('differs with a layer, a setting or the platform', () => {
    const changes = [{}, { RootFS: { Layers: ['sha256:2'] } }, { Architecture: 'arm64' }, { Config: { Env: ['A=1'] } }];
    assert.equal(new Set(changes.map((change) => imageKey({ ...image, Config, ...change }))).size, changes.length);
  });
});
