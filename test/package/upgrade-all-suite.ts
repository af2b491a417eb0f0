import assert from 'node:assert/strict';
import { shoalVersion } from '../../src/model/version.js';
import { eventually } from '../helpers/eventually.js';
import { getFromClient } from '../helpers/lab.js';
import { startRequests } from '../helpers/upgrades/request-load.js';
import type { Machine } from './machines/machine.js';
import { allEnded, copyTo, installCommand, MachineCluster } from './machines/machine-cluster.js';
import { buildPackage } from './machines/package-files.js';

const old = shoalVersion();
const next = '99.0.0';
const last = '99.1.0';

export function describeUpgradeAll(kind: 'deb' | 'tar'): void {
  describe(`shoal upgrade --all on machines with systemd, from a ${kind} package`, function () {
    this.timeout(300_000);
    let cluster: MachineCluster;
    let first: Machine;
    let worker: Machine;
    let requests: ReturnType<typeof startRequests> | undefined;
    let containersBefore: string[];
    let newerPackage: string;

    const upgradeAll = async (...flags: string[]) => {
      const { code, stdout, stderr } = await first.tryRun('shoal', 'upgrade', '--all', ...flags);
      return { code, output: stdout + stderr };
    };
    const dpkgStatus = (machine: Machine) => machine.run('dpkg-query', '-W', '-f', `\${Status} \${Version}`, 'shoal');

    before(async function () {
      this.timeout(900_000); // the tree is downloaded the first time
      cluster = new MachineCluster();
      const [present, newer] = await allEnded([
        buildPackage(kind, cluster.folder),
        buildPackage(kind, cluster.folder, next),
        cluster.start(4),
      ]);
      newerPackage = newer;
      [first, worker] = [cluster.machines[0]!, cluster.machines[3]!];
      await cluster.form(present, 3, (machine) => machine !== worker);
      for (const { name, address } of cluster.machines) {
        await eventually(async () => ((await getFromClient(cluster, address, 8080)) ? undefined : `${name} is silent`));
      }
      containersBefore = await cluster.containers();
      requests = startRequests(cluster, cluster.machines, 8080);
      const path = copyTo(first, newer);
      await first.shell(`${installCommand(path, 'upgrade')} && rm ${path}`);
    });
    after(async () => {
      try {
        await requests?.stop();
      } finally {
        await cluster?.remove();
      }
    });

    it('changes nothing in a dry run, which names the node that does not allow it', async () => {
      const { output } = await upgradeAll('--dry-run');
      assert.match(output, new RegExp(`${worker.name}.*SHOAL_ACCEPT_UPGRADES=yes`));
      assert.deepEqual(await cluster.versions(), [next, old, old, old]);
    });

    it('sends no file that has been changed since it was installed', async () => {
      const licence = `${kind === 'deb' ? '/usr' : '/usr/local'}/lib/shoal/LICENSE`;
      await first.shell(`cp ${licence} /root/ && echo >>${licence}`);
      const { code, output } = await upgradeAll('--yes');
      await first.run('cp', '/root/LICENSE', licence);
      assert.equal(code, 1, output);
      assert.ok(output.includes(`${licence} has been changed`), output);
      assert.deepEqual(await cluster.versions(), [next, old, old, old]);
    });

    it('stops at the first failure, with its cause', async () => {
      // The files are installed, and the daemon cannot be restarted: for dpkg the package is half-configured.
      const dropIn = '/run/systemd/system/shoal.service.d';
      const managers = cluster.machines.slice(1, 3);
      const onManagers = (line: string) => Promise.all(managers.map((machine) => machine.shell(line)));
      await onManagers(
        `mkdir ${dropIn} && printf '[Unit]\\nRefuseManualStop=yes\\n' >${dropIn}/stay.conf && systemctl daemon-reload`,
      );
      const { code, output } = await upgradeAll('--yes');
      await onManagers(`rm -r ${dropIn} && systemctl daemon-reload`);
      assert.equal(code, 1, output);
      assert.match(output, /Failed to restart shoal\.service/);
      assert.deepEqual(await cluster.versions(), [next, old, old, old]);
      if (kind !== 'deb') return;
      assert.deepEqual((await Promise.all(managers.map(dpkgStatus))).sort(), [
        `install ok half-configured ${next}`,
        `install ok installed ${old}`,
      ]);
    });

    it('continues when it is repeated, and leaves out the node that does not allow it', async () => {
      const { output } = await upgradeAll('--yes');
      assert.deepEqual(await cluster.versions(), [next, next, next, old], output);
      assert.match(output, new RegExp(`${worker.name}.*SHOAL_ACCEPT_UPGRADES=yes`));
      assert.notEqual((await worker.tryRun('test', '-e', '/var/lib/shoal/upgrade')).code, 0);
    });

    it('upgrades that node once its owner allows it', async () => {
      await worker.shell('echo SHOAL_ACCEPT_UPGRADES=yes >>/etc/default/shoal && systemctl restart shoal');
      await eventually(async () => {
        const { output } = await upgradeAll('--dry-run');
        return new RegExp(`^${worker.name} .* upgrade$`, 'm').test(output) ? undefined : output;
      });
      const { code, output } = await upgradeAll('--yes');
      assert.equal(code, 0, output);
      assert.deepEqual(await cluster.versions(), [next, next, next, next]);
    });

    it('has lost no request and restarted no container', async () => {
      const report = await requests!.stop();
      requests = undefined;
      assert.deepEqual(report.errors, {});
      assert.ok(report.requests > 100, `${report.requests} requests`);
      assert.deepEqual(await cluster.containers(), containersBefore);
    });

    it("leaves each node with the package's files, its own settings, and no copy of the package", async () => {
      const prefix = kind === 'deb' ? '/usr' : '/usr/local';
      const files = `cd ${prefix} && find bin/shoal lib/shoal lib/systemd/system/shoal.* share/man/man1/shoal* ! -type d -printf '%p %m %U %s %l\\n' | sort`;
      const expected = await first.shell(files);
      for (const machine of cluster.machines.slice(1)) {
        assert.equal(await machine.shell(files), expected);
        assert.match(await machine.run('cat', '/etc/default/shoal'), /^SHOAL_ACCEPT_UPGRADES=yes$/m);
        assert.doesNotMatch(await machine.run('ls', '/var/lib/shoal/upgrade'), /package/);
        if (kind !== 'deb') continue;
        assert.equal(await dpkgStatus(machine), `install ok installed ${next}`);
        assert.match(await machine.run('dpkg', '--verify', 'shoal'), /^\S+ c \/etc\/default\/shoal\n$/);
      }
    });

    if (kind !== 'deb') return;

    it('configures the package of its own node if the daemon there is upgraded and dpkg was left waiting', async () => {
      const refusing = `SHOAL_UPGRADE_FLAGS=--nonsense dpkg --install ${copyTo(first, newerPackage)}`;
      await assert.rejects(first.shell(refusing));
      assert.equal(await dpkgStatus(first), `install ok half-configured ${next}`);
      const { code, output } = await upgradeAll();
      assert.equal(code, 0, output);
      assert.equal(await dpkgStatus(first), `install ok installed ${next}`);
    });

    it('upgrades two managers only with --force, and stops at a node where the package is held', async () => {
      const third = cluster.machines[2]!;
      await first.run('shoal', 'node', 'demote', third.name);
      await eventually(async () => {
        const status = await first.run('shoal', 'node', 'ls', '--format={{.ManagerStatus}}');
        return status.trim().split(/\s+/).length === 2 ? undefined : status;
      });
      await worker.run('apt-mark', 'hold', 'shoal');
      const path = copyTo(first, await buildPackage(kind, cluster.folder, last));
      await assert.rejects(first.shell(`${installCommand(path, 'upgrade')} 2>&1`), /quorum/);
      assert.match((await upgradeAll('--yes')).output, /nothing was changed: .*quorum/);
      assert.deepEqual(await cluster.versions(), [next, next, next, next]);

      const { output } = await upgradeAll('--yes', '--force');
      assert.match(output, new RegExp(`failed at ${worker.name}: .*Held packages`, 's'));
      assert.deepEqual(await cluster.versions(), [last, last, last, next]);
      assert.equal(await dpkgStatus(first), `install ok installed ${last}`);
      await worker.run('apt-mark', 'unhold', 'shoal');
      const repeated = await upgradeAll();
      assert.equal(repeated.code, 0, repeated.output);
      assert.deepEqual(await cluster.containers(), containersBefore);
    });
  });
}
