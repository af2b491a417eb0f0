// The machine has no internet access. Pebble stands in for Let's Encrypt, Garage for the S3 provider, and a local ntfy server for ntfy.sh and the
// heartbeat monitor. Images of the real programs are loaded instead of pulled.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type LabCA, startLabCA } from '../helpers/acme/lab-ca.js';
import { eventually } from '../helpers/eventually.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { GuideReader } from './guide-reader.js';
import { type GuideStep, guidePage, guideSection, stepsIn } from './guide-steps.js';
import { EmptyServers } from './machines/empty-servers.js';
import type { Machine } from './machines/machine.js';
import { copyTo } from './machines/machine-cluster.js';
import { MachineMemory } from './machines/machine-memory.js';
import { architecture, buildPackage } from './machines/package-files.js';

const hostname = 'feeds.example.com';
const images = ['miniflux/miniflux:latest', 'postgres:18', 'restic/restic:0.18.1'] as const;
/** Of 1 GB (954 MiB), this leaves 254 MiB for the kernel and for services that the machine lacks, such as cron. systemd, its journal and sshd are within the limit. */
const memory_bytes = 700 * 2 ** 20;

describe('the tutorial, on an empty Debian server with 1 GB of memory and no swap', function () {
  this.timeout(600_000);
  this.bail(true); // each test builds on the previous ones
  const lab = new EmptyServers();
  const { layout, outside } = lab;
  const ntfy = join(useProgram('ntfy'), 'bin/ntfy');
  const ntfyURL = `http://${layout.clientAddress}`;
  const servers = useBackupServers(() => outside);
  const followed: GuideStep[] = [];
  let machine: Machine;
  let memory: MachineMemory;
  let expectedKills = 0;
  let ca: LabCA;
  let onLaptop: GuideReader;
  let onServer: GuideReader;

  before(async function () {
    this.timeout(900_000); // the tree is downloaded the first time
    await lab.start();
    memory = new MachineMemory(layout.host(1), memory_bytes);
    machine = await lab.addServer(1, memory.commandPrefix);
    copyTo(machine, await buildPackage('tar', lab.folder));
    ca = await startLabCA(outside);
    await ca.setAddress(hostname, machine.address);
    lab.useCA(ca);
    const s3 = await servers.s3();
    await servers.serve([ntfy, 'serve', '--visitor-request-limit-burst=10000'], 'Listening on');
    const ownValues = {
      amd64: architecture,
      '203.0.113.10': machine.address,
      's3:https://s3.example.com/backups': s3.location,
      'AWS_ACCESS_KEY_ID=YOUR-KEY-ID\nAWS_SECRET_ACCESS_KEY=YOUR-SECRET-KEY\n': s3.credentials,
      'https://ntfy.sh': ntfyURL,
      'https://hc-ping.com/YOUR-CHECK': `${ntfyURL}/heartbeats/trigger`,
    };
    onLaptop = new GuideReader(lab.laptop, ownValues);
    onServer = new GuideReader(machine, ownValues);
  });
  afterEach(() => {
    const [own, mapped] = Object.values(memory.peak_bytes).map((bytes) => Math.round(bytes / 2 ** 20));
    if (expectedKills === 0) console.log(`peak memory so far: ${own} MiB; with mapped files ${mapped} MiB`);
    assert.equal(memory.oomKills, expectedKills, `OOM kills: ${memory.oomKills}`);
  });
  after(async () => {
    await ca?.stop();
    await lab.remove();
    await memory?.remove();
  });

  async function follow(
    heading: string,
    page = 'tutorial.md',
    reader = page === 'tutorial.md' ? onLaptop : onServer,
  ): Promise<void> {
    for (const step of stepsIn(guideSection(page, heading))) {
      await reader.follow(step);
      if (page === 'tutorial.md') followed.push(step);
    }
  }

  const received = (topic: string, expected: RegExp) =>
    eventually(async () => {
      const messages = await machine.run('curl', '-sSf', `${ntfyURL}/${topic}/json?poll=1`);
      return expected.test(messages) ? undefined : `${topic} has received: ${messages}`;
    });
  const categories = () =>
    machine.shell("shoal exec feeds_db psql -U postgres -Atc 'SELECT title FROM categories ORDER BY id'");

  async function assertUninstalled(): Promise<void> {
    assert.equal(
      await machine.shell("find /usr /etc /var/lib -path /var/lib/docker -prune -o -name '*shoal*' -print"),
      '',
    );
    assert.equal(await machine.shell("docker ps --all --format '{{.Names}}'"), '');
    assert.doesNotMatch(await machine.shell('ip -o link; ip rule; nft list ruleset'), /shoal|sh[vl]\d|0x53/);
    await eventually(async () => (await machine.tryRun('pgrep', '-af', 'shoal')).stdout || undefined);
    assert.match(await machine.shell('docker volume ls -q'), /^feeds_data$/m);
  }

  it('installs Shoal and Docker Engine, and creates a cluster', async () => {
    await follow('Install Shoal');
    for (const image of images) await loadImage([{ engineSocket: machine.path('/run/docker.sock') }], image);
  });

  it('serves the application to outside clients with a certificate from the ACME server', async () => {
    await follow('Deploy the application');
    await follow('Check HTTPS');
    await ca.whenServed(hostname, machine.address);
    assert.equal(await categories(), 'All\nLinux\n');
  });

  it('backs up to S3, and restores rows that were deleted', async () => {
    await follow('Schedule backups');
    await follow('Delete some data');
    assert.equal(await categories(), 'All\n');
    await follow('Restore the backup');
    assert.equal(await categories(), 'All\nLinux\n');
  });

  it('sends heartbeats, an alert about a failing service, and a message when that is over', async () => {
    await follow('Set up alerts');
    await received('heartbeats', /triggered/);
    await follow('Trigger an alert');
    await received('YOUR-TOPIC', /alert-test.*connection refused/); // from its log
    await follow('Resolve the alert');
    await received('YOUR-TOPIC', /alert-test.*"white_check_mark"/);
  });

  it('deploys a release during a backup', async () => {
    await lab.laptop.shell(`sed -i 's/^ *BASE_URL:.*/&\\n      BATCH_SIZE: "50"/' /root/feeds/compose.yml`);
    const [backup] = await Promise.all([
      machine.shell('shoal swarm backup'),
      lab.laptop.shell('cd /root/feeds && shoal deploy'),
    ]);
    assert.match(backup, /Backed up feeds_data/);
    assert.match(await machine.shell('docker inspect $(docker ps -qf name=feeds_web)'), /BATCH_SIZE=50/);
    await ca.whenServed(hostname, machine.address);
  });

  it('keeps only the data when the Debian package is uninstalled', async () => {
    await follow('Uninstall Shoal', 'install.md');
    await assertUninstalled();
  });

  it('recovers the application, its data and its certificate from the bucket, with the tarball installed', async () => {
    await machine.shell('docker volume rm $(docker volume ls -q)');
    await lab.laptop.shell('scp /root/feeds/{backup_password,s3.env} server1:');
    await follow('Install on other distributions', 'install.md');
    await follow('If you lose the server', 'tutorial.md', onServer);
    await ca.whenServed(hostname, machine.address);
    assert.equal(await categories(), 'All\nLinux\n');
    assert.equal(ca.issuedCount(), 1);
  });

  it('keeps only the data when the tarball is uninstalled', async () => {
    await follow('Uninstall the tarball', 'install.md');
    await assertUninstalled();
  });

  it('kills a command that exceeds the memory of the machine', async () => {
    const { code } = await machine.tryRun('dd', 'if=/dev/zero', 'of=/dev/null', `bs=${memory_bytes}`, 'count=1');
    assert.notEqual(code, 0);
    expectedKills = 1;
  });

  it('has no step that these tests skip', () => {
    assert.deepEqual(followed, stepsIn(guidePage('tutorial.md')));
  });
});
