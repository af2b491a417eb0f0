import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { shoalVersion } from '../../src/model/version.js';
import { eventually } from '../helpers/eventually.js';
import { commandIn } from '../helpers/suggested-commands.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';
import type { Machine } from './machines/machine.js';
import { allEnded, copyTo, installCommand, MachineCluster } from './machines/machine-cluster.js';
import { architecture, buildPackage } from './machines/package-files.js';

describe("the Debian package over that of 0.5.0, with a rule for a container's port in DOCKER-USER on the worker", function () {
  this.timeout(900_000); // Debian is downloaded the first time
  const release = useRelease(releases.find(({ version }) => version === '0.5.0')!);
  let cluster: MachineCluster;
  let manager: Machine;
  let worker: Machine;
  let file: string;
  let old: string;
  let refusal: string;

  const addRule = 'iptables -I DOCKER-USER -p tcp --dport 80 -s 192.0.2.1 -j DROP';
  const install = (machine: Machine) => machine.tryRun('sh', '-c', installCommand(copyTo(machine, file), 'upgrade'));
  const dpkgStatus = (machine: Machine) => machine.run('dpkg-query', '-W', '-f', `\${Status} \${Version}`, 'shoal');

  const bothAreReady = () =>
    eventually(
      async () => (await manager.shell('shoal node ls --format {{.Status}}')).trim() === 'Ready\nReady',
      'both nodes are ready',
    );

  async function buildReleasedPackage(): Promise<string> {
    const options = ['--arch', architecture, '--format=deb', '--compression=none', '--output', cluster.folder];
    const env = { SOURCE_DATE_EPOCH: '1700000000' };
    return (await run(process.execPath, [join(release, 'scripts/package/build.js'), ...options], { env })).trim();
  }

  before(async () => {
    cluster = new MachineCluster();
    [old, file] = await allEnded([buildReleasedPackage(), buildPackage('deb', cluster.folder), cluster.start(2)]);
    await cluster.form(old, 1);
    [manager, worker] = cluster.machines as [Machine, Machine];
    await manager.shell('shoal swarm update --defaults 0.3 --confirm firewall-match --yes');
    await worker.shell(addRule);
  });
  after(() => cluster?.remove());

  it('is refused on both nodes before it is unpacked', async () => {
    for (const machine of [worker, manager]) {
      const { code, stdout, stderr } = await install(machine);
      refusal = stdout + stderr;
      assert.notEqual(code, 0, refusal);
      assert.match(refusal, /-A DOCKER-USER -s 192\.0\.2\.1/);
      assert.equal(await dpkgStatus(machine), 'install ok installed 0.5.0');
      assert.match(await machine.run('shoal', '--version'), /0\.5\.0/);
    }
    assert.deepEqual(await cluster.versions(), ['0.5.0', '0.5.0']);
  });

  it('is refused while the daemon is stopped, which could not be checked', async () => {
    await worker.shell('systemctl stop shoal.socket shoal.service');
    const { code, stdout, stderr } = await install(worker);
    assert.notEqual(code, 0, stdout + stderr);
    assert.equal(await dpkgStatus(worker), 'install ok installed 0.5.0');
    await worker.shell(/systemctl start shoal/.exec(stdout + stderr)![0]);
    await bothAreReady();
  });

  it('does not start from files that a reboot finds, if a later unit loads the rule', async () => {
    const unpack = (deb: string) =>
      worker.shell(
        `dpkg-deb --fsys-tarfile ${copyTo(worker, deb)} | tar -x --keep-directory-symlink --exclude ./etc -C /`,
      );
    const unit = `[Unit]\nAfter=shoal.service\n[Service]\nType=oneshot\nExecStart=${addRule}\n[Install]\nWantedBy=multi-user.target`;
    writeFileSync(worker.path('/etc/systemd/system/own-rules.service'), unit);
    await worker.shell('systemctl enable own-rules');
    await unpack(file);
    await worker.restart();
    await eventually(
      async () => /this node was not upgraded.*192\.0\.2\.1/s.test(await worker.shell('journalctl -b -u shoal')),
      'the refusal',
    );
    await unpack(old);
    await worker.shell('systemctl daemon-reload && systemctl restart shoal');
    await bothAreReady();
    await eventually(async () => !(await cluster.containers()).includes(''), 'the worker runs its task again');
  });

  it('is installed once the advice is followed, and reaches the worker with its preinst', async () => {
    const containers = await cluster.containers();
    await manager.shell(commandIn(refusal, 'swarm update').trim());
    const { code, stdout, stderr } = await install(manager);
    assert.equal(code, 0, stdout + stderr);
    assert.match(stdout, /The upgrade changes these settings/);
    await manager.run('shoal', 'upgrade', '--all', '--yes');
    assert.deepEqual(await cluster.versions(), [shoalVersion(), shoalVersion()]);
    assert.deepEqual(await cluster.containers(), containers);
    const preinst = (machine: Machine) => machine.run('sha256sum', '/var/lib/dpkg/info/shoal.preinst');
    assert.equal(await preinst(worker), await preinst(manager));
  });
});
