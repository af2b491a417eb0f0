import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createBridge, removeNetwork } from '../../src/lab/bridge.js';
import { buildImageArchive, importImage } from '../../src/lab/image.js';
import { LabLayout } from '../../src/lab/layout.js';
import { eventually } from '../helpers/eventually.js';
import { getFromClient } from '../helpers/lab.js';
import { commandsIn, guideSection } from './guide-steps.js';
import { hideUnavailablePackages, installDebian } from './machines/debian-tree.js';
import { Machine } from './machines/machine.js';
import { buildPackage } from './machines/package-files.js';

const port = 8080;

describe('the guide from three bare machines to a service that answers', function () {
  this.timeout(600_000);
  const folder = mkdtempSync(join(tmpdir(), 'shoal-guide-'));
  const layout = new LabLayout(`g${process.pid.toString(36)}`, join(folder, 'machines'));
  let machines: Machine[] = [];

  before(async () => {
    const tree = await installDebian();
    await createBridge(layout);
    machines = [1, 2, 3].map((index) => new Machine(layout.host(index), tree));
    await Promise.all(machines.map((machine) => machine.start()));
  });
  after(async () => {
    for (const machine of machines) await machine.remove();
    await removeNetwork(layout);
    rmSync(folder, { recursive: true, force: true });
  });

  it('is true word by word', async () => {
    const [first, ...others] = machines as [Machine, ...Machine[]];
    const [build, copy] = commandsIn(guideSection('install.md', 'Build the packages'));
    const [install] = commandsIn(guideSection('install.md', 'Install on Debian or Ubuntu'));
    const [init, token, list, create, ...more] = commandsIn(guideSection('install.md', 'Create a cluster'));
    assert.deepEqual(more, []);

    // Its first step, from here: these tests have built the program already.
    assert.match(
      `${build}\n${copy}`,
      /^npm ci && npm run package\nfor node in .*; do scp dist\/package\/shoal_\*_amd64\.deb/,
    );
    const deb = await buildPackage('deb', folder);
    for (const machine of machines) {
      copyFileSync(deb, machine.path(`/root/${basename(deb)}`));
      const names = machines.map(({ address, name }) => `${address} ${name}`).join('\\n');
      await machine.shell(`printf '${names}\\n' >>/etc/hosts`);
      hideUnavailablePackages(machine.path('/'));
    }

    await Promise.all(machines.map((machine) => machine.shell(`cd && yes | { ${install}; }`)));
    await first.run('wg', '--version');
    const archive = await buildImageArchive(folder);
    const images = new Map([['nginx:latest', 'v1']]); // in place of a registry
    for (const machine of machines) await importImage(archive, machine.path('/run/docker.sock'), images);

    await first.shell(init!);
    const [join = ''] = /^ *\S+ swarm join .*$/m.exec(await first.shell(token!)) ?? [];
    for (const machine of others) await machine.shell(join.replace(/^ *docker /, 'shoal '));
    // A manager has joined once it votes, which may be before its worker has a session.
    await eventually(async () => {
      const listed = await first.shell(`${list} --format '{{.Hostname}} {{.Status}}'`);
      return listed.split('\n').sort().join(' ').trim() === 'node1 Ready node2 Ready node3 Ready' ? undefined : listed;
    });
    await others[0]!.shell(create!);
    const outside = { clientPrefix: () => ['ip', 'netns', 'exec', layout.clientNamespace] };
    for (const { address } of machines) {
      await eventually(async () =>
        (await getFromClient(outside, address, port)) ? undefined : `${address} is silent`,
      );
    }
  });

  it('leads to daemons that move a volume from within their sandboxes', async () => {
    const [first] = machines as [Machine];
    await first.shell('shoal service create --name db --stop-grace-period 0s --mount source=data,target=/data nginx');
    const home = (await first.shell("shoal service ps --format '{{.Node}}' db")).trim();
    const [from, to] = [machines.find(({ name }) => name === home)!, machines.find(({ name }) => name !== home)!];
    const inTask = (script: string) => `docker exec "$(docker ps -qf name=db.1)" sh -c '${script}'`;
    await from.shell(inTask('echo kept > /data/file; chown 70:71 /data/file'));
    await first.shell(`shoal volume move data ${to.name}`);
    assert.equal(await to.shell(inTask('cat /data/file; stat -c %u:%g /data/file')), 'kept\n70:71\n');
  });
});
