import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releaseDockerSocket, takeDockerSocket } from '../../../../src/daemon/sockets/docker-socket.js';
import { engineSocketPath, movedEngineSocket } from '../../../../src/daemon/sockets/engine-path.js';

describe("the host's Docker socket", () => {
  let folder: string;
  let paths: { docker: string; api: string; dropIn: string };
  let servers: Server[];
  const serve = (path: string, name: string) => {
    const server = createServer((socket) => socket.end(name));
    servers.push(server);
    return once(server.listen(path), 'listening');
  };
  const answerAt = async (path: string) => String(Buffer.concat(await connect(path).toArray()));
  /** Who answers Docker's clients, and who answers the daemon. */
  const answers = () => Promise.all([paths.docker, engineSocketPath(paths.docker, [paths.api])].map(answerAt));

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-docker-socket-'));
    paths = { docker: join(folder, 'docker.sock'), api: join(folder, 'api.sock'), dropIn: join(folder, 'shoal.conf') };
    servers = [];
    await serve(paths.api, 'daemon');
  });
  afterEach(() => {
    for (const server of servers) server.close();
    rmSync(folder, { recursive: true });
  });

  it('changes hands while both sides run, any number of times, and the daemon always reaches the engine', async () => {
    await serve(paths.docker, 'engine');
    for (const isTaken of [false, true, true, false, false, true]) {
      (isTaken ? takeDockerSocket : releaseDockerSocket)(paths);
      assert.deepEqual(await answers(), [isTaken ? 'daemon' : 'engine', 'engine']);
      assert.equal(existsSync(paths.dropIn), isTaken);
    }
    assert.match(readFileSync(paths.dropIn, 'utf8'), /ln -sfn api\.sock \/run\/docker\.sock$/m);
  });

  it('is not taken while the engine has none', () => {
    assert.throws(() => takeDockerSocket(paths), /there is no socket; start Docker Engine first/);
    assert.equal(existsSync(paths.dropIn), false);
  });

  it('changes hands on a machine that has the drop-in of 0.2.0, whose engine keeps its path', async () => {
    const dropIn = (target: string) =>
      `[Socket]\nListenStream=\nListenStream=/run/docker-engine.sock\nExecStartPost=/bin/ln -sfn ${target} /run/docker.sock\n`;
    writeFileSync(paths.dropIn, dropIn('api.sock'));
    await serve(movedEngineSocket(paths.docker), 'engine');
    symlinkSync('api.sock', paths.docker);
    releaseDockerSocket(paths);
    assert.deepEqual(await answers(), ['engine', 'engine']);
    assert.equal(readFileSync(paths.dropIn, 'utf8'), dropIn('docker-engine.sock'));
    takeDockerSocket(paths);
    assert.deepEqual(await answers(), ['daemon', 'engine']);
    assert.equal(readFileSync(paths.dropIn, 'utf8'), dropIn('api.sock'));
  });

  it("is not taken for the engine's when somebody has linked it to the daemon", async () => {
    symlinkSync(paths.api, paths.docker);
    await assert.rejects(answerAt(engineSocketPath(paths.docker, [paths.api])), /ENOENT.*docker-engine\.sock/);
  });
});
