import assert from 'node:assert/strict';
import { eventually } from '../helpers/eventually.js';
import { getFromClient } from '../helpers/lab.js';
import type { Machine } from './machines/machine.js';
import { allEnded, MachineCluster } from './machines/machine-cluster.js';
import { buildPackage } from './machines/package-files.js';

describe('node encryption on machines with the Debian package and systemd', function () {
  this.timeout(300_000);
  const cluster = new MachineCluster();
  let manager: Machine;
  let worker: Machine;

  before(async function () {
    this.timeout(900_000); // the tree is downloaded the first time
    const [deb] = await allEnded([buildPackage('deb', cluster.folder), cluster.start(2)]);
    [manager, worker] = cluster.machines as [Machine, Machine];
    await cluster.form(deb, 1);
    await manager.shell('shoal service create -d --name far --constraint node.role==worker -p 8081:80 shoal/web:1');
  });
  after(() => cluster.remove());

  const crossesNodes = () =>
    eventually(async () => (await getFromClient(cluster, manager.address, 8081)) !== undefined, 'the worker responds');

  it('is optional: dpkg installs the package again without wireguard-tools', async () => {
    await worker.shell('! command -v wg && dpkg --force-confold -i /root/shoal_*.deb');
    await crossesNodes();
  });

  it("starts within the daemon's sandbox once the packages that status names are installed", async () => {
    await manager.shell('apt-get install -y --no-install-recommends wireguard-tools wireguard-go');
    await allEnded([
      manager.tryRun('shoal', 'swarm', 'update', '--node-encryption', 'on'),
      eventually(async () => {
        const { stdout } = await manager.tryRun('shoal', 'status');
        const missing = /node2 cannot use WireGuard.*?package: ([\w-]+)/s.exec(stdout)?.[1];
        if (missing) await worker.run('apt-get', 'install', '-y', '--no-install-recommends', missing);
        const swarm = await manager.shell('curl -sS --unix-socket /run/shoal.sock http://shoal/swarm');
        return JSON.parse(swarm).NodeEncryption === 'on' ? undefined : stdout;
      }),
    ]);
    await crossesNodes();
  });

  it('outlives the daemon, whose successor keeps the key', async () => {
    const key = await worker.shell('wg show shw0 public-key');
    await worker.shell('systemctl stop shoal.socket shoal');
    await crossesNodes();
    await worker.shell('systemctl start shoal');
    await eventually(async () => void (await worker.shell('shoal network verify')));
    assert.equal(await worker.shell('wg show shw0 public-key'), key);
    await crossesNodes();
  });

  it('leaves no interface, process or IPsec policy when the package is purged', async () => {
    assert.match(await worker.shell('ip xfrm policy'), /dir in/);
    await worker.shell('apt-get purge -y shoal');
    const remains = 'ip xfrm policy; ip -o link | grep shw; pgrep -a wireguard-go; ls /run/wireguard; true';
    await eventually(async () => (await worker.shell(remains)) || undefined);
  });
});
