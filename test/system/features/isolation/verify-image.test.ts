import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { createLogger } from 'winston';
import { type PullSettings, pullVerifier } from '../../../../src/features/isolation/pull-verifier.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import type { AskWeb } from '../../../../src/model/web-request.js';
import { askWeb } from '../../../../src/security/ask-web.js';
import { RecordFile } from '../../../../src/worker/images/record-file.js';

describe("the check of an image in a team's registry", () => {
  const contents = new Map<string, Buffer>();
  const [missing, replaced, endless] = ['a', 'b', 'c'].map((digit) => ({
    digest: `sha256:${digit.repeat(64)}`,
    size: 2,
  }));
  contents.set(replaced!.digest, Buffer.from('{}'));
  let directory: string;
  let asked: URL[];
  let cancel: AbortController;
  /** As most registries do, it redirects requests for blobs. */
  const server = createServer(({ url = '' }, response) => {
    const name = url.split('/').at(-1)!;
    if (url.includes('/blobs/')) response.writeHead(307, { location: `/storage/${name}` }).end();
    else if (name === endless!.digest) response.write('a', () => cancel.abort());
    else response.writeHead(contents.has(name) ? 200 : 404).end(contents.get(name));
  });
  before(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  after(() => server.close());
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-layers-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  /** Every host name leads to the test's server. */
  const ask: AskWeb = (request) => {
    asked.push(new URL(request.url));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${asked.at(-1)!.pathname}`;
    return askWeb({ ...request, url }, { proxy: null });
  };
  const digestOf = (content: Buffer) => `sha256:${createHash('sha256').update(content).digest('hex')}`;
  function store(content: object) {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    contents.set(digestOf(bytes), bytes);
    return { digest: digestOf(bytes), size: bytes.length };
  }
  /** Each call is that of a restarted daemon. */
  function verify(manifest: object, { stack = 'shop', name = 'registry.test/app', info = {} as PullSettings } = {}) {
    contents.set('1', Buffer.from(JSON.stringify(manifest)));
    [asked, cancel] = [[], new AbortController()];
    return pullVerifier({
      reach: async () => ({ ask, isInsecure: false }),
      engineInfo: async () => info,
      records: new RecordFile<string>(join(directory, 'layers.json'), createLogger({ silent: true }), (key) => key),
      now: () => 0,
    })(complete('Task', { ServiceLabels: { [stackLabel]: stack } }), `${name}:1`, '', cancel.signal);
  }
  const imageOf = (layers: unknown[], ...diff_ids: string[]) => ({
    config: store({ author: 'Zoë', rootfs: { diff_ids } }),
    layers,
  });
  const content = randomBytes(300_000);
  const [layer, diffID] = [store(gzipSync(content)), digestOf(content)];
  const image = imageOf([layer], diffID);

  it('returns the digest of a complete manifest or index', async () => {
    for (const manifest of [image, { manifests: [store(image)] }])
      assert.equal(await verify(manifest), store(manifest).digest);
  });

  it('accepts a mirror that lacks other platforms and attestations', async () => {
    const platforms = [{ architecture: 's390x' }, { architecture: 'unknown' }, { os: 'windows' }];
    const index = { manifests: [store(image), ...platforms.map((platform) => ({ ...missing, platform }))] };
    assert.equal(await verify(index), store(index).digest);
  });

  it('accepts an uncompressed layer that is larger than any other response may be', async () => {
    const large = store(Buffer.alloc(17 * 2 ** 20));
    assert.ok(await verify(imageOf([large], large.digest)));
  });

  it('accepts zstd', async () => {
    const frame = Buffer.from('28b52ffd2003190000746172', 'hex'); // one raw block
    assert.ok(await verify(imageOf([store(frame)], digestOf(Buffer.from('tar')))));
  });

  it('downloads a layer once for each stack, and remembers it only with its diff ID', async () => {
    const top = store(Buffer.from('top'));
    const next = imageOf([layer, top], diffID, top.digest);
    const downloaded = () => [layer, top].filter(({ digest }) => asked.some(({ href }) => href.endsWith(digest)));
    await verify(image);
    await verify(next);
    assert.deepEqual(downloaded(), [top]);
    await verify(next, { stack: 'bank' });
    assert.deepEqual(downloaded(), [layer, top]);
    await assert.rejects(verify(imageOf([layer], missing!.digest)), /diff ID/);
    await assert.rejects(verify(imageOf([missing], diffID)), /not found/);
  });

  it('stops a download for which no task waits any more', () =>
    assert.rejects(verify(imageOf([endless], diffID)), /aborted/));

  it("checks the images of Docker Hub's users only for the containerd image store, at the engine's mirror", async () => {
    const forged = imageOf([layer], missing!.digest);
    const info = {
      DriverStatus: [['driver-type', 'io.containerd.snapshotter.v1']],
      RegistryConfig: { Mirrors: ['https://mirror.test/'] },
    };
    assert.equal(await verify(forged, { name: 'team/app' }), undefined);
    assert.equal(await verify(forged, { name: 'nginx', info }), undefined);
    await assert.rejects(verify(forged, { name: 'team/app', info }), /diff ID/);
    assert.ok(await verify(image, { name: 'team/app', info }));
    assert.deepEqual([...new Set(asked.map(({ host }) => host))], ['mirror.test']);
  });

  const refused: [string, object, RegExp][] = [
    ['a missing configuration', { config: missing }, /not found/],
    ['other content than the digest names', { config: replaced }, /other content/],
    ['a missing manifest of an index', { manifests: [store(image), missing] }, /not found/],
    ['a missing configuration below an index', { manifests: [store({ config: missing })] }, /not found/],
    [
      'a key in another spelling',
      { ...image, config: { ...image.config, Digeſt: missing!.digest } },
      /invalid manifest/,
    ],
    ['a manifest that is also an index', { config: missing, manifests: [] }, /invalid manifest/],
    ['a manifest that is also one of schema 1', { ...image, fsLayers: [] }, /invalid manifest/],
    ['a path in place of a digest', { config: { digest: '../../other' } }, /invalid manifest/],
    ['an endless index', { manifests: Array(200).fill(store(image)) }, /more than 16 manifests/],
    ['a missing layer', imageOf([missing], diffID), /the layer sha256:a+ of app was not found/],
    ["its own content under another layer's digest", imageOf([replaced], store({}).digest), /other content/],
    ["its own layer under another's diff ID", imageOf([layer], missing!.digest), /does not match its diff ID/],
    ['a diff ID without a layer', imageOf([layer], diffID, missing!.digest), /invalid manifest/],
    ['a layer that is longer than it says', imageOf([{ ...layer, size: 200_000 }], diffID), /larger than 200000 bytes/],
    ['a truncated layer', imageOf([store(gzipSync(content).subarray(0, 99))], diffID), /unexpected end/],
  ];
  for (const [what, manifest, message] of refused)
    it(`refuses ${what}`, () => assert.rejects(verify(manifest), message));
});
