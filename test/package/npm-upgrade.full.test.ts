import assert from 'node:assert/strict';
import { join } from 'node:path';
import { buildImageArchive, importImage } from '../../src/lab/image.js';
import { labImages } from '../../src/lab/lab.js';
import { shoalVersion } from '../../src/model/version.js';
import { relaxedHeartbeat } from '../helpers/lab.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';
import { installNode } from './machines/empty-servers.js';
import { allEnded, copyTo, MachineCluster } from './machines/machine-cluster.js';
import { packInto } from './npm-files.js';

describe('a daemon that npm has installed from the previous release', function () {
  this.timeout(900_000);
  const release = useRelease(releases.at(-1)!);
  let cluster: MachineCluster;
  after(() => cluster?.remove());

  it('is upgraded under its old unit without install scripts, and keeps its containers and memory settings', async () => {
    cluster = new MachineCluster();
    const { folder } = cluster;
    const [old, current] = await allEnded([
      packInto(join(folder, 'old'), release),
      packInto(join(folder, 'current')),
      cluster.start(1),
    ]);
    const machine = cluster.machines[0]!;
    await installNode(machine, folder);
    await machine.shell(`set -e
      npm install -g --ignore-scripts ${copyTo(machine, old)}
      cp "$(npm root -g)"/shoal/deploy/shoal.s* /etc/systemd/system/
      systemctl daemon-reload && systemctl enable --now shoal
      shoal swarm init ${relaxedHeartbeat}`);
    await importImage(await buildImageArchive(folder), machine.path('/run/docker.sock'), labImages);
    await machine.shell('shoal service create --name web --no-resolve-image -p 8080:80 shoal/web:1');
    assert.deepEqual(await cluster.versions(), [releases.at(-1)!.version]);
    const containers = await cluster.containers();

    await machine.shell(`npm install -g --ignore-scripts ${copyTo(machine, current)}`);
    assert.match(await machine.shell('shoal upgrade'), /with 1 task still running/);
    assert.deepEqual([await cluster.versions(), await cluster.containers()], [[shoalVersion()], containers]);
    assert.match(await machine.shell(`curl -fsS http://${machine.address}:8080/`), /v1/);
    const daemon = await machine.shell('cd /proc/$(systemctl show -P MainPID shoal) && cat cmdline environ');
    assert.match(daemon, /--max-semi-space-size=16.*MALLOC_ARENA_MAX=1/s);
  });
});
