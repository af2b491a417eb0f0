import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import winston from 'winston';
import { nodeDiskHandlers } from '../../../src/features/disk-usage/node.js';
import { relieveDisk } from '../../../src/features/disk-usage/relieve-disk.js';
import { findUnusedImages } from '../../../src/manager/images/needed-images.js';
import { serviceDefinition } from '../../../src/model/encoding/rpc.js';
import { buildLabels } from '../../../src/model/feature-level.js';
import { defaultDiskReserve } from '../../../src/model/node/disks.js';
import { sha256Hex } from '../../../src/model/sha256.js';
import type { NodeInit } from '../../../src/model/types.js';
import { labelNames } from '../../../src/worker/container/labels.js';
import type { ListedContainer } from '../../../src/worker/engine/container.js';
import { parseEngineInfo } from '../../../src/worker/engine/docker-responses.js';
import { UnusedImages } from '../../../src/worker/images/expiry/unused-images.js';
import { ImageCopies } from '../../../src/worker/images/image-copies.js';
import { SpareStore } from '../../../src/worker/images/spare-store.js';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';
import { eventually } from '../../helpers/eventually.js';
import { ManualClock } from '../../helpers/manual-clock.js';
import { nodeID } from '../../helpers/security/certificates.js';
import { argumentsIn } from '../../helpers/suggested-commands.js';
import { MemoryImageStore } from '../../helpers/worker/image-node.js';

const retention_ms = 3_600_000;
const base = Buffer.alloc(8192);
const version = (number: number) => `app@sha256:${sha256Hex(String(number))}`;

describe('the disk space of a node', () => {
  let api: ApiFixture;
  let store: MemoryImageStore;
  let clock: ManualClock;
  let unused: UnusedImages;
  let server: grpc.Server;
  let node: Parameters<typeof nodeDiskHandlers>[0];

  const host = () => ({ host: `unix://${api.socket}` });
  const shoal = (...args: string[]) => cli(host(), args);
  const prune = (...flags: string[]) => shoal('system', 'prune', ...flags, 'worker');
  const present = () => [...store.images.keys()];
  const add = (name: string, content = name) => store.add(name, [base, Buffer.alloc(1024, content)]);
  const pull = (name: string, content = name) => unused.recordPull(name, async () => add(name, content));
  const addNode = (number: number, Hostname: string, over: NodeInit = {}) =>
    api.backend.addNode(
      { ...over, ID: nodeID(number), Description: { Hostname, Engine: { Labels: buildLabels() } } },
      '',
    );
  async function must(...args: string[]): Promise<string> {
    const { code, out, err } = await shoal(...args);
    assert.equal(code, 0, err);
    return out;
  }
  async function passChecks(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      await clock.advance(retention_ms);
      await eventually(() => clock.waiting === 1);
    }
  }
  function startExpiry(): void {
    const [log, directory] = [winston.createLogger({ silent: true }), join(api.folder, 'images')];
    const copies = new ImageCopies(join(directory, 'copies.json'), log);
    const findUnused = async (names: string[]) => findUnusedImages(await api.backend.manager()!.read(), names);
    const spares = new SpareStore(join(directory, 'spares'), { diskReserve: defaultDiskReserve, log });
    unused = new UnusedImages({ store, copies, spares, directory, findUnused, retention_ms, clock, log });
  }

  beforeEach(async () => {
    [api, store, clock, server] = [
      await new ApiFixture().start(),
      new MemoryImageStore(),
      new ManualClock(),
      new grpc.Server(),
    ];
    api.backend.initCluster();
    await api.addEmptyEngine();
    addNode(2, 'worker');
    startExpiry();
    mkdirSync(join(api.folder, 'containers/c'), { recursive: true });
    const container = { id: 'c', labels: { [labelNames.serviceName]: 'web' } } as Partial<ListedContainer>;
    const engine = {
      info: async () => parseEngineInfo({ DockerRootDir: api.folder }),
      list: async () => [container as ListedContainer],
    };
    node = { nodeID: nodeID(2), engine, unused };
    server.addService(serviceDefinition('NodeDisk'), nodeDiskHandlers(node, store));
    const port = await new Promise((resolve) =>
      server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (_error, bound) => resolve(bound)),
    );
    api.backend.endpointOf = () => ({ address: `127.0.0.1:${port}`, credentials: grpc.credentials.createInsecure() });
  });
  afterEach(async () => {
    unused.stop();
    server.forceShutdown();
    await api.stop();
  });

  /** The API's notices. `shoal status` prints its line about old defaults instead. */

  it('is listed with task logs and free space, and what cannot be seen is unknown', async () => {
    await pull(version(1));
    add('own:1');
    for (const name of ['c-json.log', 'c-json.log.1', 'hosts'])
      writeFileSync(join(api.folder, 'containers/c', name), base);
    const table = await must('system', 'df', '-v', 'worker');
    assert.match(table, /^worker +10KiB +0B +0B +0B +16KiB +1KiB +\d\S+ +\d.*\n\nSERVICE.*\nweb +worker +16KiB/m);
    assert.equal(JSON.parse(await must('system', 'df', '--format', 'json', 'worker')).TaskLogs, 16384);
    rmSync(join(api.folder, 'containers'), { recursive: true });
    api.backend.hasLeader = false;
    const { code, out, err } = await shoal('system', 'df', 'worker');
    assert.match(out, /^worker +10KiB +0B +0B +0B +unknown +unknown +\d/m);
    assert.match(err, /worker: the size of task logs is unknown/);
    assert.equal(code, 1);
  });

  it('is freed of the last build of a removed stack once a later build has taken its name', async () => {
    const names = ['app:latest', 'app:shoal-0123456789ab'];
    store.listBuilt = async () => names;
    await store.tag(add(names[0]!), names[1]!);
    await passChecks(2);
    assert.deepEqual(present(), names);
    add(names[0]!, 'rebuilt');
    await passChecks(2);
    assert.deepEqual(present(), [names[0]]);
  });

  it('is freed of what would expire when it runs low, and its largest consumers are named', async () => {
    await pull(version(1));
    add('own:1');
    writeFileSync(join(api.folder, 'containers/c/c-json.log'), Buffer.concat([base, base]));
    const consumers = await relieveDisk({ ...node, disk: store.disk });
    assert.deepEqual(present(), ['own:1']);
    assert.match(consumers, /^host directories and other files \(.*\), task logs \(16KiB\), images \(9KiB\)$/);
    await must('swarm', 'update', '--image-expiry', 'builds');
    await pull(version(2));
    await relieveDisk({ ...node, disk: store.disk });
    assert.deepEqual(present(), ['own:1', version(2)]);
  });

  it('is pruned only after a confirmation, as the dry run said, and with an event', async () => {
    for (const number of [1, 2]) await pull(version(number));
    const planned = await prune('--dry-run=json');
    assert.match((await prune()).err, /would remove 2 images \(10KiB\).*nothing was removed/s);
    assert.equal((await cli(host(), ['system', 'prune', 'worker'], { input: 'n\n' })).code, 0);
    assert.equal(present().length, 2);
    const done = await cli(host(), ['system', 'prune', '--format', 'json', 'worker'], { input: 'y\n' });
    assert.deepEqual([done.out, present()], [planned.out, []]);
    const { text } = await api.call('GET', '/shoal/events');
    assert.equal(text.match(/"Action":"prune"/g)?.length, 1);
  });

  it('is not pruned by the confirmation of a list that lacked it', async () => {
    await pull(version(1));
    addNode(3, 'returning');
    const { endpointOf } = api.backend;
    let calls = 0;
    api.backend.endpointOf = (node) =>
      node.ID === nodeID(3) && ++calls === 1 ? assert.fail('no route') : endpointOf(node);
    const { code, out } = await cli(host(), ['system', 'prune', 'worker', 'returning'], { input: 'y\n' });
    assert.match(out, /^worker: removed 1 image/);
    assert.deepEqual([code, calls], [1, 1]);
  });

  it('holds the records of the newest 2,000 builds', async () => {
    const build = (at_ms: number) => ({ image: '', startedAt_ms: at_ms, endedAt_ms: at_ms, usesBuildKit: true });
    const builds = Array.from({ length: 2_000 }, (_, at) => build(at));
    mkdirSync(join(api.folder, 'images'), { recursive: true });
    writeFileSync(join(api.folder, 'images/builds.json'), JSON.stringify(builds));
    unused.stop();
    startExpiry();
    await unused.recordBuild(build(2_000));
    assert.deepEqual(await unused.withSurvey(async (survey) => survey.builds), [...builds.slice(1), build(2_000)]);
  });

  it('is pruned although another node is down, which fails the command', async () => {
    await pull(version(1));
    addNode(3, 'lost', { Status: { State: 'down' } });
    const { code, err } = await shoal('system', 'prune', '-f');
    assert.match(err, /lost: the node is down\n.*1 of 3 nodes: lost/);
    assert.deepEqual([code, present()], [1, []]);
    assert.match((await shoal('system', 'df', 'nowhere')).err, /nowhere not found/);
    assert.match((await shoal('system', 'prune', '-f', '')).err, /is empty/);
    assert.doesNotMatch(await must('system', 'df', 'worker', nodeID(2)), /worker.*worker/s);
  });

  it('is pruned although its records cannot be written, and past an image that fails', async () => {
    for (const number of [1, 2]) await pull(version(number));
    rmSync(join(api.folder, 'images'), { recursive: true });
    writeFileSync(join(api.folder, 'images'), '');
    store.remove = async (name) => (name === version(1) ? assert.fail('busy') : store.images.delete(name));
    const { code, out, err } = await prune('-f');
    assert.match(out + err, /removed 1 image \(1KiB\).*was not removed: busy/s);
    assert.deepEqual([code, present()], [1, [version(1)]]);
  });

  it('keeps what rollbacks, stopped services, scheduled jobs, containers and helpers need', async () => {
    const needed = [...[1, 2, 3, 4, 5].map(version), 'plain:latest', 'restic/restic:0.18.1', 'goacme/lego:v4.35.2'];
    for (const name of [...needed, version(6)]) await pull(name);
    const create = (...args: string[]) => must('service', 'create', '-d', '--no-resolve-image', ...args);
    await create('--name', 'web', '--replicas', '0', version(1).replace('app', 'docker.io/library/app:1'));
    await must('service', 'update', '-d', '--no-resolve-image', '--image', version(2), 'web');
    await create('--mode', 'replicated-job', '--schedule', '0 3 * * *', version(3));
    await create(add(version(4)).slice(7, 19));
    await create('docker.io/library/plain');
    store.used.add(add(version(5)));
    await prune('-f', '--untagged');
    assert.deepEqual(present(), needed);
  });

  it("keeps the owner's images, also those that the cluster has pulled too", async () => {
    add('before:1');
    await pull('before:1');
    add('refreshed:1');
    await pull('refreshed:1', 'newer');
    await pull(version(1));
    add('app:mine', version(1));
    await pull(version(2));
    await prune('-f');
    add(version(2));
    assert.match((await prune('-f')).out, /nothing to remove/);
    assert.deepEqual(present(), ['before:1', 'refreshed:1', version(1), 'app:mine', version(2)]);
  });

  it('loses what an earlier version pulled only by the suggested flag', async () => {
    add(version(1));
    add('own:1');
    const suggested = argumentsIn((await prune('-f')).err, 'system prune');
    assert.match(await must(...suggested), /would remove 1 image \(1KiB\)\n {2}app@sha256:\w{12}\n/);
    await prune('-f', '--untagged');
    assert.deepEqual(present(), ['own:1']);
  });

  it('lets pulls expire once the setting allows it, after a restart, and never without a quorum', async () => {
    await must('swarm', 'update', '--image-expiry', 'builds');
    await pull(version(1));
    await passChecks(2);
    await must('swarm', 'update', '--image-expiry', 'all');
    unused.stop();
    startExpiry();
    await passChecks(1);
    api.backend.hasLeader = false;
    await passChecks(2);
    assert.deepEqual([(await prune('-f')).code, present()], [1, [version(1)]]);
    api.backend.hasLeader = true;
    await passChecks(1);
    assert.deepEqual(present(), []);
  });

  it('lets the cache of an unneeded build expire after the retention time, if all images expire', async () => {
    const record = { id: 'step', parents: [], size_bytes: 1, createdAt_ms: 2, usedAt_ms: 2, isInUse: false };
    const removed: string[] = [];
    store.disk.measure = async () => ({ images_bytes: 0, containers_bytes: 0, volumes_bytes: 0, buildCache: [record] });
    store.disk.removeBuildCache = async (ids) => {
      removed.push(...ids);
      return [...ids];
    };
    await must('swarm', 'update', '--image-expiry', 'all');
    await unused.recordBuild({ image: version(1), startedAt_ms: 1, endedAt_ms: 3, usesBuildKit: true });
    await passChecks(1);
    assert.equal(removed.length, 0);
    await passChecks(1);
    assert.deepEqual(removed, ['step']);
  });

  it('holds five unused pulls of a repository during the retention time, but all if only builds expire', async () => {
    await must('swarm', 'update', '--image-expiry', 'builds');
    const pullTen = async (first: number) => {
      for (let number = first; number < first + 10; number++) await pull(version(number));
      await prune('--dry-run'); // waits for the check
    };
    await pullTen(0);
    assert.equal(present().length, 10);
    await must('swarm', 'update', '--image-expiry', 'all');
    await pullTen(10);
    assert.deepEqual(present(), [15, 16, 17, 18, 19].map(version));
  });

  it('is shown and freed by the commands that the status suggests when it is low', async () => {
    await pull(version(1));
    addNode(3, 'full', { Status: { State: 'ready', Reasons: [{ Code: 'disk-low', Facts: { lacks: 'space' } }] } });
    const { out } = await shoal('status');
    assert.match(await must(...argumentsIn(out, 'system df')), /^full +9KiB/m);
    await cli(host(), argumentsIn(out, 'system prune'), { input: 'y\n' });
    assert.deepEqual(present(), []);
  });

  it('is shown to viewers and pruned by operators, unless they are limited to stacks', async () => {
    const statuses = async (Role: string, Stack = '') => {
      const { body } = await api.call('POST', '/shoal/tokens/create', { Name: Role + Stack, Role, Stack });
      const call = async (method: string, path: string) =>
        (await api.call(method, `/shoal/system/${path}`, undefined, { Authorization: `Bearer ${body.Token}` })).status;
      return [await call('GET', 'df'), await call('POST', 'prune'), await call('POST', 'prune?untagged=1')];
    };
    assert.deepEqual(await statuses('view'), [200, 403, 403]);
    assert.deepEqual(await statuses('operate'), [200, 200, 403]);
    assert.deepEqual(await statuses('operate', 'shop'), [403, 403, 403]);
  });
});
