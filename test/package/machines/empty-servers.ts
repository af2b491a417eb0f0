import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runtimeVersion } from '../../../src/cli/packaging/runtime.js';
import { createBridge, removeNetwork } from '../../../src/lab/bridge.js';
import type { HostConditions } from '../../../src/lab/conditions.js';
import { hostsMax, LabLayout } from '../../../src/lab/layout.js';
import { run } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import type { LabCA } from '../../helpers/acme/lab-ca.js';
import { packInto } from '../npm-files.js';
import { installDebian, withSsh } from './debian-tree.js';
import { Machine } from './machine.js';
import { allEnded, copyTo } from './machine-cluster.js';

/** Servers with nothing but sshd and sudo, and a laptop with Node.js, OpenSSH and Shoal's npm package in /root. They share no files that any can change. */
export class EmptyServers {
  readonly folder = mkdtempSync(join(tmpdir(), 'shoal-servers-'));
  readonly layout = new LabLayout(`es${process.pid.toString(36)}`, join(this.folder, 'machines'));
  /** For servers of the test's own, such as a CA. */
  readonly outside = {
    layout: this.layout,
    hosts: [],
    clientPrefix: () => ['ip', 'netns', 'exec', this.layout.clientNamespace],
  };
  laptop!: Machine;
  readonly #machines: Machine[] = [];
  #tree = '';

  async start(): Promise<void> {
    const [tree, tarball] = await allEnded([
      withSsh(await installDebian(), join(this.folder, 'ssh')),
      packInto(this.folder),
      createBridge(this.layout),
    ]);
    this.#tree = tree;
    this.laptop = await this.#boot(hostsMax);
    copyTo(this.laptop, tarball);
    await this.laptop.shell('apt-get update -qq && apt-get install -qq libatomic1'); // for its Node.js; the servers lack it
    await installNode(this.laptop, this.folder);
    await this.laptop.shell(`hostname laptop && rm "$(which dpkg-deb)" "$(which tar)" &&
      ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519`);
  }

  /** The machine `nodeN`, which the laptop knows as `serverN`, with its host key. The laptop's key admits root, and `admin`, who may use sudo. */
  async addServer(number: number, commandPrefix: string[] = [], network: HostConditions = {}): Promise<Machine> {
    const server = await this.#boot(number, commandPrefix, network);
    const key = readFileSync(this.laptop.path('/root/.ssh/id_ed25519.pub'), 'utf8');
    await server.shell(`set -e
      useradd --create-home --shell /bin/bash admin
      echo 'admin ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/admin
      for home in /root /home/admin; do mkdir -p $home/.ssh; echo '${key}' >$home/.ssh/authorized_keys; done`);
    const hostKey = readFileSync(server.path('/etc/ssh/ssh_host_ed25519_key.pub'), 'utf8');
    appendFileSync(this.laptop.path('/etc/hosts'), `${server.address} server${number}\n`);
    appendFileSync(this.laptop.path('/root/.ssh/known_hosts'), `server${number},${server.address} ${hostKey}`);
    return server;
  }

  /** Puts the CA in the place of Let's Encrypt, on the machines so far. */
  useCA(ca: LabCA): void {
    const roots = '/etc/ssl/certs/ca-certificates.crt';
    for (const machine of this.#machines) {
      for (const file of [ca.rootFile, ca.issuerRootFile])
        appendFileSync(machine.path(roots), `${readFileSync(file)}\n`);
      const dropIns = machine.path('/run/systemd/system/shoal.service.d');
      mkdirSync(dropIns, { recursive: true });
      const variables = `SHOAL_ACME_DIRECTORY=${ca.directory} NODE_EXTRA_CA_CERTS=${roots}`;
      writeFileSync(join(dropIns, 'pebble.conf'), `[Service]\nEnvironment=${variables}\n`);
    }
  }

  async remove(): Promise<void> {
    await allEnded(this.#machines.map((machine) => machine.remove())).finally(() => removeNetwork(this.layout));
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #boot(number: number, commandPrefix: string[] = [], network: HostConditions = {}): Promise<Machine> {
    const machine = new Machine(this.layout.host(number), this.#tree, commandPrefix, network);
    this.#machines.push(machine);
    await machine.start();
    return machine;
  }
}

/** Node.js and npm in /usr/local. The machine has no internet access, so npm's cache holds what it would download. */
export async function installNode(machine: Machine, folder: string): Promise<void> {
  const npm = realpathSync((await run('which', ['npm'])).trim());
  cpSync(process.execPath, machine.path('/usr/local/bin/node'));
  await run('cp', ['-RL', join(npm, '../..'), machine.path('/opt/npm')]);
  await machine.run('ln', '-s', '/opt/npm/bin/npm-cli.js', '/usr/local/bin/npm');
  const koffi = `@koromix/koffi-linux-${process.arch}`;
  const { version } = JSON.parse(readFileSync(join(packageRoot(), 'node_modules', koffi, 'package.json'), 'utf8'));
  const wanted = [`node-linux-${process.arch}@${runtimeVersion}`, `${koffi}@${version}`];
  const cache = join(folder, 'npm-cache');
  await run('npm', ['pack', '--dry-run', '--ignore-scripts', '--cache', cache, ...wanted]);
  await run('npm', ['view', '--cache', cache, koffi]); // `npm install` needs more metadata than `npm pack` fetches
  await run('cp', ['-R', cache, machine.path('/root/.npm')]);
  writeFileSync(
    machine.path('/root/.npmrc'),
    `offline=true\nregistry=${await run('npm', ['config', 'get', 'registry'])}`,
  );
}
