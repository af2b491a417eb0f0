import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { buildImageArchive, importImage } from '../../src/lab/image.js';
import { labImages } from '../../src/lab/lab.js';
import { eventually } from '../helpers/eventually.js';
import { relaxedHeartbeat } from '../helpers/lab.js';
import { LaptopUser } from './laptop-user.js';
import { EmptyServers } from './machines/empty-servers.js';
import type { Machine } from './machines/machine.js';
import { allEnded } from './machines/machine-cluster.js';

const init = `shoal swarm init ssh://root@server1 ${relaxedHeartbeat}`;
const add = 'shoal node add ssh://root@server2';
const passwords = (...typed: string[]) => typed.map((one) => ['password for admin', `${one}\n`] as const);
const listenOn = (port: number) => `systemd-run --unit=other -p Type=notify /usr/sbin/sshd -D -p ${port}`;

describe('setup over SSH, with the usual mistakes and interruptions', function () {
  this.timeout(600_000);
  this.bail(true); // each test builds on the previous ones
  const lab = new EmptyServers();
  /** Behind one-to-one NAT. */
  let first: Machine;
  let second: Machine;
  let third: Machine;
  let user: LaptopUser;

  before(async function () {
    this.timeout(900_000); // the tree is downloaded the first time
    await lab.start();
    [first, second, third] = await allEnded([
      lab.addServer(1, [], { nat: 'hairpin' }),
      lab.addServer(2),
      lab.addServer(3),
    ]);
    user = new LaptopUser(lab.laptop);
    await user.type('npm install -g ./shoal-*.tgz');
  });
  after(() => lab.remove());

  const assertUntouched = (server: Machine) => server.shell('test ! -e /usr/bin/shoal && test ! -e /etc/default/shoal');
  const moved = (path: string) => [`mv ${path} ${path}.away`, `mv ${path}.away ${path}`] as const;
  const mistakes: Record<string, readonly [make: string, undo: string, expected: RegExp]> = {
    'a wrong key': [...moved('/root/.ssh'), /Cause: .*Permission denied.*Fix: .*ssh-add/s],
    'a closed SSH port': [
      'systemctl stop ssh',
      'systemctl start ssh',
      /Cause: .*Connection refused\n.*Fix: .*HOST:PORT/,
    ],
    'a shell that prints a greeting': [
      "sed -i '1i echo Hello' /root/.bashrc",
      'sed -i 1d /root/.bashrc',
      /prints "Hello\\n"\n.*Fix: .*bashrc/,
    ],
    'an unsupported system': [...moved('/usr/bin/apt-get'), /has no apt\n.*Fix: .*tarball/],
    'a full disk': ['mount -t tmpfs -o size=10m tmpfs /var/cache', 'umount /var/cache', /only 10MiB free\n.*Fix: Free/],
    'port 80 in use': [listenOn(80), 'systemctl stop other', /sshd listens on port 80\n.*Fix: .*Stop and disable/],
    'the cluster port in use': [
      listenOn(2377),
      'systemctl stop other',
      /cannot use port 2377\/tcp.*Fix: .*--listen-addr/s,
    ],
  };
  for (const [name, [make, undo, expected]] of Object.entries(mistakes)) {
    it(`names the cause and the fix for ${name}, and installs nothing`, async () => {
      await first.shell(make);
      await user.fail(init, expected);
      await first.shell(undo);
      await assertUntouched(first);
    });
  }

  it('installs nothing for --force-new-cluster on an empty server', async () => {
    await user.fail(`${init} --force-new-cluster`, /has no cluster to recover/);
    await assertUntouched(first);
  });

  it('explains a name that does not resolve', async () => {
    await user.fail('shoal swarm init ssh://root@nowhere.invalid', /Could not resolve.*\n.*Fix: Check the name/);
  });

  it('refuses a changed host key, and an unknown one until the user accepts it', async () => {
    await user.type(
      'sed -i /^server1/d .ssh/known_hosts && echo server1 $(cat .ssh/id_ed25519.pub) >>.ssh/known_hosts',
    );
    await user.fail(init, /HAS CHANGED.*Fix: If you have reinstalled/s);
    await user.type('ssh-keygen -R server1');
    const [logIn] = await user.fail(init, /Host key verification failed.*\n.*Fix: .*fingerprint/);
    await user.converse(logIn!, [['continue connecting', 'yes\n']]);
  });

  it('explains a user without sudo, a password that nobody can type, and a wrong one', async () => {
    const command = 'shoal swarm init ssh://admin@server1';
    const [hide, restore] = moved('/usr/bin/sudo');
    await first.shell(hide);
    await user.fail(command, /sudo.: No such file or directory\n.*Fix: Log in as root/);
    await first.shell(
      `${restore}; echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin; echo 'admin:open sesame' | chpasswd`,
    );
    await user.fail(command, /password is required\n.*Fix: .*in a terminal/);
    const output = await user.converse(command, passwords('wrong', 'wrong', 'wrong'), 1);
    assert.match(output, /incorrect password/);
  });

  it('does not revive the state of an earlier installation', async () => {
    await first.shell('mkdir /var/lib/shoal && touch /var/lib/shoal/node.json');
    const [moveAside] = await user.fail(init, /still has the state of a cluster/);
    await user.type(moveAside!);
  });

  it("shows apt's error when the mirror is down", async () => {
    const [hide, restore] = moved('/srv/mirror');
    await first.shell(hide);
    await user.fail(init, /Cannot install the package on server1.*Failed to fetch/s);
    await first.shell(restore);
  });

  it("waits for apt's locks, and finishes the installation after Ctrl-C", async () => {
    const hold = (unit: string, hook: string, command: string) =>
      first.shell(`systemd-run --unit=${unit} apt-get -o '${hook}::=touch /run/${unit}; sleep 600' ${command}
        until [ -e /run/${unit} ]; do sleep 0.1; done`);
    await first.shell('apt-get update');
    await hold('installing', 'DPkg::Pre-Invoke', 'install -y --reinstall sudo');
    await hold('updating', 'APT::Update::Pre-Invoke', 'update');
    await lab.laptop.shell('rm /root/screen');
    const running = user.converse(init, [['apt is unpacking', '\x03']], 130);
    for (const unit of ['updating', 'installing']) {
      const pid = (await first.shell(`systemctl show --value -p MainPID ${unit}`)).trim();
      await eventually(async () => void (await lab.laptop.shell(`grep 'lock, held by process ${pid} ' /root/screen`)));
      await first.run('systemctl', 'stop', unit);
    }
    await eventually(async () => void (await first.shell('grep Unpacking /var/cache/shoal-setup/output')));
    await lab.laptop.shell('echo apt is unpacking >>/root/screen');
    const output = await running;
    assert.match(output, /Repeat the command to continue/);
    assert.doesNotMatch(output, /uploading/); // an earlier attempt has done that
  });

  it("continues with sudo's password, and saves a context that needs none, despite a typo, requiretty, and the user's own ControlMaster and RemoteCommand", async () => {
    await user.type("printf 'ControlMaster auto\\nControlPath ~/.ssh/%%C\\nControlPersist 60\\n' >.ssh/config");
    await user.type("printf 'RequestTTY force\\nRemoteCommand tmux attach\\n' >>.ssh/config");
    await first.shell("echo 'Defaults requiretty' >>/etc/sudoers.d/admin");
    const output = await user.converse(init.replace('root', 'admin'), passwords('open sesam', 'open sesame'));
    assert.match(output, /add admin to the group docker/);
    assert.doesNotMatch(output, /sesame|with apt/);
    assert.match(await user.type('shoal node ls && rm .ssh/config'), /node1 +Ready/);
    await first.shell("echo 'admin ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/admin");
  });

  it('refuses a duplicate hostname, and suggests a free one', async () => {
    await second.run('hostname', 'node1');
    const [rename] = await user.fail(add, /another node is named node1/);
    await user.type(rename!);
  });

  it('finds the address at which a first node behind NAT can be reached', async () => {
    const [advertise] = await user.fail(add, new RegExp(`reaches it only at ${first.address}:2377`));
    await assertUntouched(second);
    await user.type(advertise!);
  });

  it("names the rule that is missing in the manager's firewall", async () => {
    await first.shell('iptables -A INPUT -i eth0 -p tcp --dport 2377 -j DROP');
    const [open] = await user.fail(add, /the firewall of node1 drops the connection/);
    await user.type(open!);
  });

  it('installs nothing from an upload that broke off', async () => {
    await second.shell(`printf '#!/bin/sh\\n[ $PWD != /var/cache/shoal-setup ] || exec head -c 99999\\nexec /bin/cat "$@"' >/usr/local/bin/cat
      chmod +x /usr/local/bin/cat`);
    await user.fail(add, /Cannot store the package on server2/);
    assert.equal(await second.shell('rm /usr/local/bin/cat; ls /var/cache/shoal-setup'), '');
  });

  it("names the rule that is missing in the new server's firewall", async () => {
    await second.shell(
      `apt-get update && apt-get install -y iptables && iptables -A INPUT -p udp --dport 4789 -j DROP`,
    );
    const [open] = await user.fail(add, /a firewall rule closes port 4789\/udp/);
    await user.type(open!);
  });

  it('reports a dpkg that is killed while it unpacks the package', async () => {
    const failing = user.fail(add, /Cannot install the package on server2/);
    const kill = 'until [ -e /usr/lib/shoal ]; do sleep 0.02; done; kill -9 $(pidof dpkg)';
    await allEnded([failing, second.run('timeout', '180', 'sh', '-c', kill)]);
  });

  it('continues with that server, although it is named twice, and although another one fails', async () => {
    await user.fail(
      `${add} ssh://root@server3:23 ssh://admin@${second.address}`,
      /the same server as.*ready as worker node1-2.*Cannot log in to server3:23/s,
    );
    assert.equal(await user.type("shoal node ls --format '{{.Hostname}} {{.Status}}'"), 'node1 Ready\nnode1-2 Ready\n');
  });

  it('leaves a Compose project and a Docker Swarm as they are, and sets up beside them on request', async () => {
    await third.shell('apt-get update && apt-get install -y docker.io');
    await importImage(await buildImageArchive(lab.folder), third.path('/run/docker.sock'), labImages);
    const container = await third.shell('docker run -d --label com.docker.compose.project=blog shoal/web:1');
    const command = 'shoal --config other swarm init ssh://root@server3';
    assert.deepEqual(await user.fail(command, /Docker Compose runs blog there/), [
      `${command} --allow-existing`,
      'shoal deploy --takeover --dry-run',
    ]);
    await third.shell('docker swarm init');
    const [beside] = await user.fail(command, /a node of a Docker Swarm/);
    await assertUntouched(third);
    assert.ok(!existsSync(third.path('/var/cache/shoal-setup')));
    await user.type(beside!);
    assert.equal(await third.shell('docker node ls >/dev/null && docker ps -q --no-trunc'), container);
  });

  it('lets ssh ask about one new host after the other', async () => {
    await user.type('sed -i /^server[23]/d .ssh/known_hosts');
    const answers = { "host 'server2": 'yes\n', "host 'server3": 'yes\n' };
    assert.match(
      await user.converse(`${add} ssh://root@server3`, Object.entries(answers), 1),
      /server2 is already in this.*server3 is already in a/s,
    );
  });

  it('leaves the nodes of another cluster as they are', async () => {
    const [list] = await user.fail('shoal node add ssh://root@server3', /a manager of another cluster/);
    await user.type(list!);
    const move = 'shoal --config other node add ssh://root@server2';
    const [leave] = await user.fail(move, new RegExp(`a node of the cluster at ${first.address}`));
    await user.type(leave!);
    assert.match(await user.type(move), /join \S+:2378 as a worker/);
  });
});
