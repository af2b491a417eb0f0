// Pebble stands in for Let's Encrypt, and images are loaded instead of pulled.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { buildImageArchive, importImage } from '../../src/lab/image.js';
import { labImages } from '../../src/lab/lab.js';
import { shoalVersion } from '../../src/model/version.js';
import { type LabCA, startLabCA } from '../helpers/acme/lab-ca.js';
import { eventually } from '../helpers/eventually.js';
import { relaxedHeartbeat } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { LaptopUser } from './laptop-user.js';
import { EmptyServers } from './machines/empty-servers.js';
import type { Machine } from './machines/machine.js';
import { allEnded } from './machines/machine-cluster.js';

const site = 'shop.example.com';
const project = {
  'compose.yml': `services:
  web:
    build: .
    volumes: ['./mounted.txt:/www/mounted.txt:ro']
    deploy:
      labels: {shoal.http.host: ${site}, shoal.http.port: '80'}
  db:
    image: postgres:18
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ['data:/var/lib/postgresql']
    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, interval: 2s, start_period: 5m}
volumes: {data: {}}
secrets: {password: {file: ./password}}
`,
  Dockerfile: 'FROM shoal/web:1\nCOPY built.txt /www/\n',
  'built.txt': 'built\n',
  'mounted.txt': 'mounted\n',
  password: 'secret\n',
};

describe('setup over SSH, from a laptop to HTTPS on empty servers', function () {
  this.timeout(600_000);
  this.bail(true); // each test builds on the previous ones
  const lab = new EmptyServers();
  let servers: Machine[];
  let user: LaptopUser;
  let ca: LabCA;

  before(async function () {
    this.timeout(900_000); // the tree is downloaded the first time
    await lab.start();
    servers = await allEnded([1, 2, 3, 4].map((number) => lab.addServer(number)));
    ca = await startLabCA(lab.outside);
    await ca.setAddress(site, servers[0]!.address);
    lab.useCA(ca);
    user = new LaptopUser(lab.laptop);
    await user.type('npm install -g ./shoal-*.tgz');
  });
  after(async () => {
    await ca?.stop();
    await lab.remove();
  });

  const nodes = () => user.type("shoal node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'");
  const assertServed = async () =>
    assert.equal(await user.type(`curl -fsS https://${site}/{built,mounted}.txt`), 'built\nmounted\n');
  const versionOn = (server: Machine) => server.shell("shoal info --format '{{.ShoalVersion}}'");

  async function setUp(command: string): Promise<string> {
    const output = await user.type(command);
    const apt_s = Math.max(...[...output.matchAll(/apt took (\d+) s/g)].map(([, seconds]) => Number(seconds)));
    console.log(`beyond apt: ${user.lastCommand_s - apt_s} s (goal: at most 30 s)`);
    return output;
  }

  it('installs Shoal and Docker Engine, creates a cluster with the given flags, and makes it the current context', async () => {
    const output = await setUp(`shoal swarm init ssh://root@server1 ${relaxedHeartbeat} --task-history-limit 7`);
    assert.match(output, /^Plan for server1 /m);
    const codesIn = (text: string) => text.match(/(?<=^warning: .*)\[[\w-]+\]$/gm);
    assert.deepEqual(codesIn(output), codesIn(await user.type('shoal doctor || true')));
    assert.equal(await nodes(), 'node1 Ready Leader\n');
    assert.match(await lab.laptop.shell('shoal info'), /Task History Retention Limit: 7/);
    await servers[0]!.shell('wg --version && test ! -e /var/cache/shoal-setup');
  });

  it('only saves the context when the command is repeated', async () => {
    const id = await user.type('shoal node ls -q');
    assert.match(await user.type('rm -r .docker && shoal swarm init ssh://root@server1'), /already manages a cluster/);
    assert.equal(await user.type('shoal node ls -q'), id);
  });

  it('deploys a project with a build, a mounted file and PostgreSQL', async () => {
    const engineSocket = servers[0]!.path('/run/docker.sock');
    await importImage(await buildImageArchive(lab.folder), engineSocket, labImages);
    await loadImage([{ engineSocket }], 'postgres:18');
    mkdirSync(lab.laptop.path('/root/shop'));
    for (const [name, text] of Object.entries(project)) writeFileSync(lab.laptop.path(`/root/shop/${name}`), text);
    assert.match(await user.type('cd shop && shoal deploy'), /https:\/\/shop\.example\.com/);
    await ca.whenServed(site, servers[0]!.address);
    await assertServed();
    assert.equal(await user.type("shoal exec shop_db psql -U postgres -Atc 'SELECT 6 * 7'"), '42\n');
  });

  it('adds two managers in parallel, one with sudo, and shows their token to no process list or log', async () => {
    const watched = [lab.laptop, ...servers.slice(0, 3)];
    const sampler = 'while sleep 0.3; do cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ; done >/root/processes 2>&1';
    for (const machine of watched) await machine.run('systemd-run', '--unit=sampler', 'sh', '-c', sampler);
    const output = await setUp('shoal node add --role manager ssh://root@server2 ssh://admin@server3');
    assert.ok(output.lastIndexOf('uploading') < output.indexOf('apt took'));
    assert.equal(await nodes(), 'node1 Ready Leader\nnode2 Ready Reachable\nnode3 Ready Reachable\n');
    assert.match(await user.type('shoal -H ssh://admin@server3 stack ls'), /shop/);
    for (const machine of watched) {
      const logs = await machine.shell(
        'systemctl stop sampler; journalctl --all; cat /var/log/*.log /var/log/apt/*.log; true',
      );
      const processes = readFileSync(machine.path('/root/processes'), 'latin1');
      assert.ok(processes.includes('dial-stdio'));
      assert.ok(![logs, processes, user.transcript].join().includes('SWMTKN'), `a token on ${machine.name}`);
    }
  });

  it("gives a new node the cluster's version when the client is newer, through an alias with a port and a jump host", async () => {
    await user.type(
      `sed -i 's/"version": "[^"]*"/"version": "99.0.0"/' /usr/local/lib/node_modules/shoal/package.json`,
    );
    await servers[3]!.shell('echo Port 2222 >/etc/ssh/sshd_config.d/port.conf && systemctl restart ssh');
    const alias = `Host inner\nHostName ${servers[3]!.address}\nPort 2222\nUser admin\nProxyJump root@server2\nHostKeyAlias server4\n`;
    writeFileSync(lab.laptop.path('/root/.ssh/config'), alias);
    assert.match(await setUp('shoal node add ssh://inner ssh://root@server2'), /server2 is already in this cluster/);
    assert.equal(await versionOn(servers[3]!), `${shoalVersion()}\n`);
    await servers[3]!.shell("grep -e '--no-install-recommends wireguard-tools$' /var/log/apt/history.log");
    assert.equal(await servers[3]!.shell('id -Gn admin'), 'admin\n'); // a worker needs no access
  });

  it('tells a sudo user how to get access to the socket', async () => {
    const [grant] = await user.fail('shoal -H ssh://inner info', /permission denied/);
    await user.type(`${grant} </dev/null && shoal -H ssh://inner info`);
  });

  it("upgrades all nodes to the client's version, and keeps the database running", async () => {
    const database = () => servers[0]!.shell('docker ps -qf name=shop_db');
    const before = await database();
    assert.match(await user.type('shoal upgrade --all --dry-run'), /^node4 +worker +\S+ +upgrade/m);
    assert.equal(await versionOn(servers[0]!), `${shoalVersion()}\n`);
    assert.match(
      await user.type('shoal upgrade --all'),
      /^Using cluster ssh:\/\/root@server1\n.*All nodes run 99\.0\.0/s,
    );
    for (const server of servers) assert.equal(await versionOn(server), '99.0.0\n');
    assert.equal(await database(), before);
    await assertServed();
  });

  it('leaves no temporary package and no ssh on the laptop', async () => {
    await eventually(async () => (await lab.laptop.shell("find /tmp -name '*.deb'; pgrep -ax ssh; true")) || undefined);
  });
});
