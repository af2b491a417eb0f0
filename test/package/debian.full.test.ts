import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createBridge, removeNetwork } from '../../src/lab/bridge.js';
import { daemonVersion } from '../../src/lab/http.js';
import { buildImageArchive, importImage } from '../../src/lab/image.js';
import { labImages } from '../../src/lab/lab.js';
import { LabLayout } from '../../src/lab/layout.js';
import { type CommandOutput, run } from '../../src/lab/run.js';
import { shoalVersion } from '../../src/model/version.js';
import { protectionLabel } from '../../src/model/volume/copies.js';
import { ownTableNames } from '../../src/network/kernel/identifiers.js';
import { eventually } from '../helpers/eventually.js';
import { getFromClient } from '../helpers/lab.js';
import { type RequestReport, startRequests } from '../helpers/upgrades/request-load.js';
import { installDebian } from './machines/debian-tree.js';
import { Machine } from './machines/machine.js';
import { buildPackage } from './machines/package-files.js';

const newerVersion = '99.0.0';
const newestVersion = '99.1.0';

describe('the Debian package on a machine with systemd', function () {
  this.timeout(300_000);
  const folder = mkdtempSync(join(tmpdir(), 'shoal-package-'));
  const layout = new LabLayout(`d${process.pid.toString(36)}`, join(folder, 'machines'));
  const outside = { clientPrefix: () => ['ip', 'netns', 'exec', layout.clientNamespace] };
  let machine: Machine;
  let present: string;
  let newer: string;
  let newest: string;
  let watchdog: string;

  before(async function () {
    this.timeout(900_000); // the tree is downloaded the first time
    const tree = await installDebian();
    await createBridge(layout);
    present = await buildPackage('deb', folder);
    newer = await buildPackage('deb', folder, newerVersion);
    newest = await buildPackage('deb', folder, newestVersion);
    machine = new Machine(layout.host(1), tree);
    await machine.start();
  });
  after(async () => {
    await machine?.remove();
    await removeNetwork(layout);
    rmSync(folder, { recursive: true, force: true });
  });

  /** Copies a package to the machine, and installs it as the guide says. */
  const install = (deb: string) => {
    copyFileSync(deb, machine.path(`/root/${basename(deb)}`));
    return machine.tryRun('apt-get', 'install', '-y', '--no-install-recommends', 'docker.io', `/root/${basename(deb)}`);
  };
  const succeeds = async (command: Promise<CommandOutput>) => {
    const { code, stdout, stderr } = await command;
    assert.equal(code, 0, stdout + stderr);
  };
  const state = async (unit: string) => (await machine.tryRun('systemctl', 'is-active', unit)).stdout.trim();
  const containers = () => machine.shell('docker ps -q --no-trunc | sort');
  /** By label: a filter by name is a pattern, which the random id in another task's name may match. */
  const containersOf = async (service: string, ...flags: string[]) => {
    const filter = `--filter=label=com.docker.swarm.service.name=${service}`;
    const lines = await machine.run('docker', 'ps', ...flags, filter, '--format={{.Names}} ({{.Status}})');
    return lines.split('\n').filter(Boolean);
  };
  const watchdogs = () => machine.run('pgrep', '--exact', 'lease-watchdog');
  const version = () => daemonVersion(machine.path('/run/shoal.sock'));
  /** Starts a container that mounts a socket, and that the engine starts at boot. */
  const runWatcher = (socket: string) =>
    machine.shell(`docker run -d --name watcher --restart always -v ${socket}:/api.sock shoal/web:1`);
  /** How many services that container sees. */
  const servicesInWatcher = async () => {
    const pid = (await machine.run('docker', 'inspect', '-f', '{{.State.Pid}}', 'watcher')).trim();
    const socketPath = machine.path(`/proc/${pid}/root/api.sock`);
    return JSON.parse(await run('curl', ['-fsS', '--unix-socket', socketPath, 'http://x/services'])).length;
  };
  /** Waits until both tasks run, and one answers a client elsewhere. */
  const serves = () =>
    eventually(async () => {
      // After a restart of the machine, the manager counts the former tasks at first.
      const running = await containersOf('web');
      if (running.length !== 2) return `containers: ${running}`;
      const replicas = await machine.run('shoal', 'service', 'ls', '--format', '{{.Replicas}}');
      if (replicas.trim() !== '2/2') return `replicas: ${replicas}`;
      return (await getFromClient(outside, machine.address, 8080)) === undefined ? 'it does not answer' : undefined;
    });

  it('replaces no file without libatomic, and its program says how to install that', async () => {
    copyFileSync(present, machine.path('/root/shoal.deb'));
    const refused = await machine.tryRun('dpkg', '--install', '/root/shoal.deb');
    assert.match(refused.stderr, /pre-depends on libatomic1/);
    await machine.shell('test ! -e /usr/lib/shoal && dpkg-deb --extract /root/shoal.deb /root/tree');
    const { code, stderr } = await machine.tryRun('/root/tree/usr/bin/shoal', '--version');
    assert.equal(code, 1);
    await machine.shell(`${/"(apt-get .*?)"/.exec(stderr)![1]} -y`);
    assert.match(await machine.run('/root/tree/usr/bin/shoal', '--version'), /^Shoal version/);
    await machine.shell('rm -r /root/tree /root/shoal.deb');
  });

  it('installs a daemon that serves a cluster, without Node.js on the machine', async () => {
    await succeeds(install(present));
    assert.notEqual((await machine.tryRun('which', 'node')).code, 0);
    assert.equal(await state('shoal'), 'active');
    await importImage(await buildImageArchive(folder), machine.path('/run/docker.sock'), labImages);
    await machine.run('shoal', 'swarm', 'init');
    await machine.run('shoal', 'service', 'create', '--name', 'web', '--replicas', '2', '-p', '8080:80', 'shoal/web:1');
    await serves();
  });

  it('starts the daemon after the engine, and confined', async () => {
    const property = async (name: string) =>
      (await machine.run('systemctl', 'show', '--value', '-p', name, 'shoal')).trim();
    assert.ok((await property('After')).split(' ').includes('docker.service'));
    assert.match(await property('Environment'), /\bSHOAL_FLAGS=/);
    const pid = await property('MainPID');
    const status = await machine.run('cat', `/proc/${pid}/status`);
    assert.match(status, /^NoNewPrivs:\s+1$/m);
    assert.match(status, /^Seccomp:\s+2$/m);
    const capabilities = BigInt(`0x${/^CapBnd:\s+(\w+)$/m.exec(status)![1]}`);
    const [netAdmin, sysModule, sysPtrace, sysAdmin] = [12n, 16n, 19n, 21n];
    assert.deepEqual(
      [netAdmin, sysModule, sysPtrace, sysAdmin].map((bit) => (capabilities >> bit) & 1n),
      [1n, 0n, 0n, 0n],
    );
    const { stderr } = await machine.tryRun('nsenter', '-t', pid, '-m', 'touch', '/etc/written-by-shoal');
    assert.match(stderr, /Read-only file system/);
  });

  it('passes shoal doctor, which explains a daemon that cannot start and a stopped engine', async () => {
    const expectHealth = () =>
      eventually(async () => {
        const { code, stdout } = await machine.tryRun('shoal', 'doctor');
        return code === 0 ? undefined : stdout;
      }, 90_000);
    const commandFor = async (finding: RegExp) => {
      const { stdout } = await machine.tryRun('shoal', 'doctor');
      assert.match(stdout, finding);
      return /^ {2}\$ (.*)/m.exec(stdout)![1]!;
    };
    // This machine is a container, and may get no cgroup controllers.
    await machine.shell('shoal node update --label-add shoal.accept.limits-not-enforced=true node1');
    await expectHealth();
    await machine.shell(
      `echo 'SHOAL_FLAGS="--state-dir /etc/shoal-state"' >>/etc/default/shoal; ! systemctl restart shoal`,
    );
    const restart = await commandFor(/daemon-cannot-start.*\n.*shoal-state: cannot be used/);
    await machine.shell(`sed -i '$d' /etc/default/shoal; ${restart}`);
    await machine.shell('systemctl stop docker.socket docker');
    await machine.shell(await commandFor(/engine-unavailable/));
    await serves();
    await expectHealth();
    assert.match(await machine.shell('cd /root && shoal doctor --report && cat shoal-report.json'), /daemon started/);
  });

  it("gives a task its grace period beyond systemd's default timeout, and serves again after a restart of the machine", async () => {
    const defaults = '/run/systemd/system.conf.d';
    await machine.shell(
      `mkdir -p ${defaults}; printf '[Manager]\\nDefaultTimeoutStopSec=3\\n' >${defaults}/short.conf`,
    );
    await machine.run('systemctl', 'daemon-reload');
    const script = 'test -e /srv/saved || trap "sleep 20 && touch /srv/saved; exit" TERM; sleep 999 & wait';
    await machine.shell(
      `shoal service create --name slow --init --no-healthcheck --stop-grace-period 5m --mount type=bind,src=/srv,dst=/srv --entrypoint sh shoal/web:1 -c '${script}'`,
    );
    await machine.restart();
    await machine.run('test', '-e', '/srv/saved');
    await eventually(async () => (await machine.tryRun('shoal', 'service', 'rm', 'slow')).stderr || undefined);
    await eventually(async () => (await containersOf('slow', '--all')).join() || undefined);
    assert.equal(await state('shoal'), 'active');
    await serves();
  });

  it('keeps its socket for a container through a crash, and replaces one that an earlier daemon had made', async () => {
    await runWatcher('/var/run/shoal.sock');
    const before = await containers();
    await machine.shell('kill -KILL "$(systemctl show --value -p MainPID shoal)"');
    assert.equal(await servicesInWatcher(), 1);

    // As 0.2.0 runs, until its upgrade.
    await machine.shell('systemctl mask --now --runtime shoal.socket && systemctl restart shoal');
    await eventually(async () => {
      const log = await machine.run('journalctl', '--unit=shoal', '--output=cat');
      return log.includes('restarted a container that had lost the API socket') ? undefined : log;
    });
    await machine.run('systemctl', 'unmask', '--runtime', 'shoal.socket');
    const startedAt = () => machine.run('docker', 'inspect', '-f', '{{.State.StartedAt}}', 'watcher');
    const started = await startedAt();
    await machine.run('shoal', 'upgrade', '--force');
    assert.equal(await state('shoal.socket'), 'active');
    assert.equal(await servicesInWatcher(), 1);
    assert.equal(await startedAt(), started);
    assert.equal(await containers(), before);
    await machine.run('docker', 'rm', '-f', 'watcher');
  });

  it('is upgraded while containers and requests go on', async () => {
    await machine.shell('shoal service create --name db --replicas 2 --at-most-one --at-most-one-lease 5m shoal/web:1');
    watchdog = await watchdogs();
    await machine.shell(
      `shoal service update --label-add shoal.http.host=${machine.address} --label-add shoal.http.port=80 --label-add shoal.http.certificate=off web`,
    );
    await eventually(async () =>
      (await getFromClient(outside, machine.address, 80))?.startsWith('v1') ? undefined : 'no route',
    );
    const entrance = await machine.run('pgrep', '--exact', '--uid', 'nobody', 'shoal-http');
    const before = await containers();
    assert.equal(await version(), shoalVersion());
    const requests = startRequests(outside, [machine], 8080);
    const routed = startRequests(outside, [machine], 80);
    let report: RequestReport;
    let ofRoute: RequestReport;
    try {
      await succeeds(install(newer));
      await eventually(async () =>
        (await machine.run('pgrep', '--exact', 'shoal-http')).includes(entrance)
          ? 'the former process runs'
          : undefined,
      );
    } finally {
      [report, ofRoute] = await Promise.all([requests.stop(), routed.stop()]);
    }
    assert.deepEqual([report.errors, ofRoute.errors], [{}, {}]);
    assert.ok(report.requests > 20, `${report.requests} requests`);
    assert.equal(await containers(), before);
    assert.equal(await version(), newerVersion);
    assert.equal(await state('shoal'), 'active');
  });

  it('keeps the watchdog of leases through that upgrade, a crash and a stop, and lets it kill from within the sandbox', async () => {
    const before = await containers();
    await machine.shell('kill -KILL "$(systemctl show --value -p MainPID shoal)"');
    await machine.run('shoal', 'node', 'ls');
    await machine.run('systemctl', 'stop', 'shoal.socket', 'shoal');
    assert.deepEqual([await watchdogs(), await containers()], [watchdog, before]);

    const leaves = (count: number) =>
      eventually(async () => {
        const running = await containersOf('db');
        return running.length === count ? undefined : `containers: ${running}`;
      });
    await machine.shell(`set -- /run/shoal/*.leases/*.guard; sed -i 's/ .*/ 1/' "$1"`); // its deadline has passed
    await leaves(1);
    await machine.shell('mv /run/shoal/*.leases /run/gone'); // as a purge does away with it
    await leaves(0);
    await machine.run('systemctl', 'start', 'shoal');
    await machine.run('shoal', 'service', 'rm', 'db');
    await eventually(async () => (await containersOf('db', '--all')).join() || undefined);
    await serves();
  });

  it('lets an upgrade that failed be continued', async () => {
    const before = await containers();
    await machine.shell('echo SHOAL_FLAGS=--nonsense >/etc/default/shoal');
    const { code, stdout } = await install(newest);
    assert.notEqual(code, 0);
    assert.match(stdout, /^shoal: removed, continue with: {3}dpkg --configure -a/m);
    assert.equal(await containers(), before);
    await machine.shell('echo SHOAL_FLAGS= >/etc/default/shoal');
    await succeeds(machine.tryRun('dpkg', '--configure', '-a'));
    assert.equal(await version(), newestVersion);
    assert.equal(await containers(), before);
  });

  it("gives Docker's socket to the daemon and back by one command each, while containers run on", async () => {
    const services = async () => (await machine.tryRun('docker', 'service', 'ls', '--format={{.Name}}')).stdout.trim();
    const change = async (command: string) => {
      const before = await containers();
      await machine.run('shoal', 'socket', command);
      assert.equal(await containers(), before);
    };
    await change('take');
    assert.equal(await services(), 'web');
    await runWatcher('/var/run/docker.sock');
    await machine.restart();
    await serves();
    assert.equal(await services(), 'web');
    assert.equal(await servicesInWatcher(), 1);
    await machine.run('docker', 'rm', '-f', 'watcher');
    await change('release');
    assert.equal(await services(), '');
    await machine.run('systemctl', 'restart', 'docker');
    await eventually(async () =>
      (await containers()).trim().split('\n').length === 2 ? undefined : 'a task is missing',
    );
    await machine.run('shoal', 'socket', 'take');
  });

  it('leaves containers and state when it is removed, and nothing when it is purged', async () => {
    const before = await containers();
    await succeeds(machine.tryRun('apt-get', 'remove', '-y', 'shoal'));
    assert.equal(await state('shoal'), 'inactive');
    assert.equal(await containers(), before);
    await machine.run('test', '-e', '/var/lib/shoal/node.json');

    for (const table of ownTableNames) await machine.run('nft', 'add', 'table', 'ip', table);
    const { nodeID } = JSON.parse(await machine.run('cat', '/var/lib/shoal/node.json'));
    await machine.run('docker', 'create', '--label', `${protectionLabel}=${nodeID}`, 'shoal/web:1');

    await succeeds(machine.tryRun('apt-get', 'purge', '-y', 'shoal'));
    assert.equal(await containers(), '');
    assert.equal(await machine.run('docker', 'ps', '-aq', '--filter', `label=${protectionLabel}`), '');
    const left =
      'ls -d /var/lib/shoal /etc/default/shoal /run/shoal* /usr/lib/shoal; ip -o link; ip rule; nft list ruleset; ip xfrm policy';
    const remains = await machine.tryRun('bash', '-c', left);
    assert.doesNotMatch(remains.stdout, /shoal|sh[vl]\d|0x53/);
  });
});
