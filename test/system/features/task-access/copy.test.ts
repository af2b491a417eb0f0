import assert from 'node:assert/strict';
import fs from 'node:fs';
import http, { type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { ApiFixture, type FakeEngine, smallSpec } from '../../../helpers/api-fixture.js';
import { type CliEnvironment, cli } from '../../../helpers/cli.js';
import { eventually } from '../../../helpers/eventually.js';
import { archiveOf } from '../../../helpers/tar-archives.js';

describe('shoal cp through the API', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  let local: string;
  let archive: Buffer;
  let respond: (response: ServerResponse) => void;
  let addTask: (slot: number, node?: string) => void;
  const cp = (from: string, to: string, environment?: CliEnvironment) =>
    cli({ host: `unix://${api.socket}` }, ['cp', from, to], environment);
  const stats: Record<string, object> = {
    '/dump': { mode: 0o644, size: 5000 },
    '/link': { mode: 2 ** 27, linkTarget: '/data' },
    ...Object.fromEntries(['/tmp', '/data', '/link/sub', '/anon', '/dev'].map((path) => [path, { mode: 2 ** 31 }])),
  };
  const Mounts = [
    { Type: 'bind', Destination: '/data' },
    { Type: 'volume', Destination: '/anon', Name: 'f'.repeat(64) },
  ];

  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster().addNode({ ID: 'far' }, 'node2');
    engine = await api.addEngine('far');
    const ServiceID = (await api.call('POST', '/services/create', smallSpec('db'))).body.ID;
    const Status = { State: 'running' as const, ContainerStatus: { ContainerID: 'c'.repeat(64) } };
    addTask = (Slot, NodeID = 'far') =>
      api.backend.addTask({
        ID: `task${Slot}`,
        ServiceID,
        ServiceName: 'db',
        Slot,
        NodeID,
        DesiredState: 'running',
        Status,
      });
    addTask(1);
    local = join(api.folder, 'dump');
    fs.writeFileSync(local, 'old');
    archive = await archiveOf({ name: 'dump', content: 'x'.repeat(5000) });
    respond = (response) => response.end(archive);
    engine.handle = (request, response) => {
      const url = new URL(request.url!, 'http://engine');
      if (url.pathname.endsWith('/json')) return response.end(JSON.stringify({ Mounts, HostConfig: {} }));
      if (request.method !== 'HEAD') return request.on('end', () => respond(response));
      const stat = stats[url.searchParams.get('path')!];
      return response.writeHead(stat ? 200 : 404, { 'X-Docker-Container-Path-Stat': btoa(JSON.stringify(stat)) }).end();
    };
  });
  afterEach(() => api.stop());

  const isStaged = () => fs.readdirSync(api.folder).some((name) => name.startsWith('.shoal-cp'));

  it('replaces a local file', async () => {
    assert.deepEqual(await cp('db:dump', local), { code: 0, out: '', err: '' });
    assert.equal(fs.statSync(local).size, 5000);
  });

  it('keeps the local file when the connection breaks, or the user interrupts', async () => {
    for (const code of [1, 130]) {
      const ends: Record<number, () => void> = {};
      respond = (response) => {
        response.write(archive.subarray(0, 2000));
        ends[1] = () => response.destroy();
      };
      const copying = cp('db:/dump', local, { interrupt: (press) => Object.assign(ends, { 130: press }) });
      await eventually(isStaged);
      ends[code]!();
      const err = code === 1 ? 'cannot copy db:/dump: the connection to the task was lost' : 'the copy was interrupted';
      assert.deepEqual(await copying, { code, out: '', err: `${err}\n` });
      assert.deepEqual([fs.readFileSync(local, 'utf8'), isStaged()], ['old', false]);
    }
  });

  it('fails if an archive for standard output is incomplete', async () => {
    archive = archive.subarray(0, 2048);
    assert.match((await cp('db:/dump', '-')).err, /the archive is incomplete/);
  });

  it('does not let a link from the task become the destination of the next copy', async () => {
    assert.match((await cp('db:/link', local)).err, /is a symbolic link: add -L/);
  });

  it('prints names from the task without their control characters', async () => {
    archive = await archiveOf({ name: 'dump' }, { name: '\x1b[2Jx' });
    assert.match((await cp('db:/dump', local)).err, /names {2}\[2Jx/);
  });

  it('says when a copy will vanish with the task, or reaches one of several replicas', async () => {
    assert.match(
      (await cp(local, 'db:/tmp')).err,
      /^Warning: \/tmp\/dump is not in a volume .* will not have the copy\n$/,
    );
    assert.match((await cp(local, 'db:/anon')).err, /anonymous volume/);
    for (const path of ['/data', '/link', '/link/sub']) assert.equal((await cp(local, `db:${path}`)).err, '');
    addTask(2);
    assert.match((await cp(local, 'db:/data')).err, /went only to db\.1 on node2; other replicas see it only if/);
  });

  it('says that a failed upload may have left a part', async () => {
    respond = (response) => response.writeHead(500).end('{"message":"no space left on device"}');
    const { code, err } = await cp(local, 'db:/data');
    assert.equal(code, 1);
    assert.match(err, /db\.1:\/data\/dump may be incomplete\n.*no space left on device/);
    assert.match((await cli({ host: `unix://${api.socket}` }, ['cp', '-a', local, 'db:/data'])).err, /copy without -a/);
  });

  const uploads = () => engine.requests.filter(({ method }) => method === 'PUT');

  it('passes nothing to the engine of an upload that is interrupted, or whose archive ends halfway', async () => {
    const headers = { 'Content-Type': 'application/x-tar' };
    const path = '/shoal/tasks/db/archive?path=/data';
    const upload = http.request({ socketPath: api.socket, method: 'PUT', path, headers }).on('error', () => {});
    const large = await archiveOf({ name: 'dump', content: 'x'.repeat(4_000_000) });
    await new Promise((resolve) => upload.write(large.subarray(0, 3_000_000), resolve)); // more than a socket buffers
    upload.destroy();
    const { status, text } = await api.call('PUT', path, archive.subarray(0, 2048));
    assert.deepEqual([status, uploads()], [400, []]);
    assert.match(text, /the tar archive is incomplete/);
  });

  it('completes an upload that the manager has whole when the user interrupts', async () => {
    let pressCtrlC: (() => void) | undefined;
    let pending: ServerResponse | undefined;
    respond = (response) => {
      pending = response;
      pressCtrlC!();
    };
    assert.deepEqual(await cp(local, 'db:/data', { interrupt: (press) => (pressCtrlC = press) }), {
      code: 130,
      out: '',
      err: 'the copy was interrupted\n',
    });
    await api.call('GET', '/shoal/tasks/db/stat?path=/data');
    assert.deepEqual([uploads().length, pending!.destroyed], [1, false]);
    pending!.end();
  });

  it('explains what it cannot copy', async () => {
    api.backend.addNode({ ID: 'lost', Status: { State: 'down' } }, 'node3');
    addTask(2, 'lost');
    for (const [from, to, message] of [
      [local, './a:b', /one of source and destination/],
      ['db:/a', 'db:/b', /one of source and destination/],
      [local, 'db:', /has no path/],
      ['db:/none', local, /no such file or directory: db\.1:\/none/],
      [local, 'db:/none/x', /no such directory: db\.1:\/none/],
      [local, 'db:/dev', /in-memory file system/],
      ['-', 'db:/data', /^Error.* archive is empty/],
      ['db.2:/dump', local, /node3, which is down/],
    ] as const)
      assert.match((await cp(from, to)).err, message);
  });

  it('passes no compressed archive to an engine', async () => {
    const { status } = await api.call('PUT', '/shoal/tasks/db/archive?path=/data', gzipSync(archive));
    assert.deepEqual([status, engine.requestsWithoutPings], [400, []]);
  });
});
