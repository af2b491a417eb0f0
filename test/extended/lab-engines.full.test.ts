import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEngine } from '../../src/lab/engines/releases.js';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import { LabLayout } from '../../src/lab/layout.js';
import { run, tryRun } from '../../src/lab/run.js';

const shoalLab = (...args: string[]) => {
  const [program = '', ...rest] = shoalCommand('lab', ...args);
  return tryRun(program, rest);
};

/** Engine 28.5 or later, with the oldest API version of 29. */
const engine29 = /^(28\.[5-9]|29|[3-9]\d)\.\S* 1\.44$/;

describe('engines of a test cluster', function () {
  this.timeout(180_000);
  const name = `e${process.pid.toString(36)}`.slice(0, 8);
  const docker = (host: number, ...args: string[]) =>
    run('docker', ['-H', `unix://${new LabLayout(name).host(host).engineSocket}`, ...args]);
  const versionOf = async (host: number) =>
    (await docker(host, 'version', '--format', '{{.Server.Version}} {{.Server.MinAPIVersion}}')).trim();
  after(() => shoalLab('down', '--name', name));

  it('are chosen for all hosts and for single ones', async () => {
    const up = await shoalLab('up', '2', '--no-daemon', '--name', name, '--engine', '29', '--engine', 'node1=26.1');
    assert.equal(up.code, 0, up.stderr);
    assert.match(up.stdout, /^node1 .* up \(26\.1\) .*\nnode2 .* up \(29\) /m);
    assert.match(await versionOf(1), /^26\.1\.\S* 1\.24$/);
    assert.match(await versionOf(2), engine29);
    assert.equal((await docker(2, 'info', '--format', '{{.Driver}}')).trim(), 'overlayfs');
  });

  it('are replaced with their containers, images and volumes kept', async () => {
    await docker(1, 'run', '-d', '--name', 'kept', '--restart', 'always', '-v', 'data:/data', 'shoal/web:1');
    await docker(1, 'exec', 'kept', 'sh', '-c', 'echo written before >/data/file');
    const replaced = await shoalLab('engine', '--name', name, '29', 'node1');
    assert.equal(replaced.stdout, 'node1 29\n', replaced.stderr);
    assert.match(await versionOf(1), engine29);
    assert.equal(await docker(1, 'exec', 'kept', 'cat', '/data/file'), 'written before\n');
    assert.match((await shoalLab('status', '--name', name)).stdout, /^node1 .* up \(29\) /m);
  });

  it('stay what they are after a crash of the host', async () => {
    await shoalLab('crash', '--name', name, 'node1');
    assert.equal((await shoalLab('start', '--name', name, 'node1')).code, 0);
    assert.match(await versionOf(1), engine29);
  });

  it('must be a known version, or a folder with dockerd, of a host that exists', async () => {
    const empty = mkdtempSync(join(tmpdir(), 'engine-'));
    try {
      assert.throws(() => parseEngine('19.03'), /no Docker Engine "19\.03": use 20\.10, 26\.1, 28\.5, 28\.5\+, 29, /);
      assert.throws(() => parseEngine(empty), /does not contain dockerd/);
    } finally {
      rmSync(empty, { recursive: true });
    }
    const unknown = await shoalLab('up', '1', '--name', 'refused', '--engine', 'node2=29');
    assert.match(unknown.stderr, /host "node2" not found; the hosts are node1/);
    const shared = await shoalLab('up', '--name', 'refused', '--engine', '29', '--shared-engine=/nowhere');
    assert.match(shared.stderr, /--shared-engine cannot be combined with --engine/);
  });
});
