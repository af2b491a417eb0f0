import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '../../../../src/cli/base/client/client.js';
import { dialCommand, openSSHTunnel } from '../../../../src/cli/swarm/import/ssh-tunnel.js';
import { type FakeDaemon, startFakeDaemon } from '../../../helpers/fake-daemon.js';

describe('a Docker Engine behind ssh', () => {
  let engine: FakeDaemon;
  let folder: string;
  const path = process.env.PATH;
  /** A program `ssh` that records its arguments and then does what `docker system dial-stdio` does on the other machine. */
  beforeEach(async () => {
    engine = await startFakeDaemon({
      'GET /big': 'x'.repeat(3_000_000),
      'POST /echo': ({ body }: { body: unknown }) => body,
    });
    folder = mkdtempSync(join(tmpdir(), 'shoal-fake-ssh-'));
    const socket = engine.host.replace('unix://', '');
    const program = `#!${process.execPath}
require('node:fs').appendFileSync('${folder}/calls', process.argv.slice(2).join(' ') + '\\n');
const socket = require('node:net').connect('${socket}');
process.stdin.pipe(socket).pipe(process.stdout);
`;
    writeFileSync(join(folder, 'ssh'), program);
    chmodSync(join(folder, 'ssh'), 0o755);
    process.env.PATH = `${folder}:${path}`;
  });
  afterEach(async () => {
    process.env.PATH = path;
    rmSync(folder, { recursive: true, force: true });
    await engine.close();
  });

  it('answers as one on this machine, and leaves no socket behind', async () => {
    const tunnels = () => readdirSync(tmpdir()).filter((name) => name.startsWith('shoal-ssh-'));
    const before = tunnels();
    const tunnel = await openSSHTunnel('ssh://me@host');
    const client = createClient(tunnel.address);
    assert.equal((await client.get<string>('/big')).length, 3_000_000);
    assert.deepEqual(await client.post('/echo', { body: { a: 1 } }), { a: 1 });
    client.close();
    await tunnel.close();
    assert.deepEqual(tunnels(), before);
    const [call] = readFileSync(join(folder, 'calls'), 'utf8').split('\n');
    assert.equal(call, dialCommand('ssh://me@host').join(' '));
  });

  it('fails when ssh does', async () => {
    writeFileSync(join(folder, 'ssh'), '#!/bin/sh\nexit 255\n');
    const tunnel = await openSSHTunnel('ssh://host');
    const client = createClient(tunnel.address);
    await assert.rejects(client.get('/big'), /closed the connection without a response/);
    client.close();
    await tunnel.close();
  });

  it('is called as docker does it, and no part of an address is taken for an option', () => {
    const all = (url: string) => dialCommand(url).join(' ');
    assert.equal(all('ssh://me@host:22'), '-o ConnectTimeout=30 -T -l me -p 22 -- host docker system dial-stdio');
    assert.match(
      all('ssh://host/run/docker.sock'),
      / -- host docker --host unix:\/\/\/run\/docker\.sock system dial-stdio$/,
    );
    for (const wrong of ['ssh://-oProxyCommand=x', 'ssh://a b', 'ssh://host/$(x)', 'ssh://-l@host', 'ssh://'])
      assert.throws(() => dialCommand(wrong), /unable to parse docker host/);
  });
});
