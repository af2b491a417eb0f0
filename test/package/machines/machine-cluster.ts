import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createBridge, removeNetwork } from '../../../src/lab/bridge.js';
import { daemonVersion } from '../../../src/lab/http.js';
import { buildImageArchive, importImage } from '../../../src/lab/image.js';
import { labImages } from '../../../src/lab/lab.js';
import { LabLayout } from '../../../src/lab/layout.js';
import { eventually } from '../../helpers/eventually.js';
import { relaxedHeartbeat } from '../../helpers/lab.js';
import { installDebian, withEngine } from './debian-tree.js';
import { Machine } from './machine.js';

const leader_ms_max = 60_000;

/** Machines with systemd and Docker Engine, for a cluster that is installed from packages. */
export class MachineCluster {
  /** For packages, too. */
  readonly folder = mkdtempSync(join(tmpdir(), 'shoal-machines-'));
  readonly machines: Machine[] = [];
  private readonly layout = new LabLayout(`u${process.pid.toString(36)}`, join(this.folder, 'machines'));

  /** Runs a command as a client outside the cluster. */
  clientPrefix(): string[] {
    return ['ip', 'netns', 'exec', this.layout.clientNamespace];
  }

  async start(count: number): Promise<void> {
    const tree = await withEngine(await installDebian(), join(this.folder, 'engine'));
    await createBridge(this.layout);
    for (let number = 1; number <= count; number++) this.machines.push(new Machine(this.layout.host(number), tree));
    await allEnded(this.machines.map((machine) => machine.start()));
  }

  /** Installs the package on each machine, and joins them: the first `managers` as such. A task of `web` on each answers at port 8080. */
  async form(file: string, managers: number, accepts: (machine: Machine) => boolean = () => true): Promise<void> {
    const image = await buildImageArchive(this.folder);
    await allEnded(
      this.machines.map(async (machine) => {
        if (accepts(machine)) await machine.shell('echo SHOAL_ACCEPT_UPGRADES=yes >/etc/default/shoal');
        await machine.shell(installCommand(copyTo(machine, file), 'first'));
        await importImage(image, machine.path('/run/docker.sock'), labImages);
      }),
    );
    const [first, ...others] = this.machines as [Machine, ...Machine[]];
    await first.run('shoal', 'swarm', 'init', relaxedHeartbeat);
    for (const [at, machine] of others.entries()) {
      const token = await first.run('shoal', 'swarm', 'join-token', '-q', at + 1 < managers ? 'manager' : 'worker');
      await machine.run('shoal', 'swarm', 'join', '--token', token.trim(), first.address);
    }
    await first.shell('shoal service create --name web --mode global --no-resolve-image -p 8080:80 shoal/web:1');
  }

  /** The version that runs on each machine. */
  versions(): Promise<(string | undefined)[]> {
    return Promise.all(this.machines.map((machine) => daemonVersion(machine.path('/run/shoal.sock'))));
  }

  /** The IDs of the containers that run on each machine. */
  containers(): Promise<string[]> {
    return Promise.all(this.machines.map((machine) => machine.shell('docker ps -q --no-trunc | sort')));
  }

  async leader(): Promise<Machine> {
    let found: Machine | undefined;
    await eventually(async () => {
      const { stdout } = await this.machines[0]!.tryRun(
        'shoal',
        'node',
        'ls',
        '--format={{.Hostname}} {{.ManagerStatus}}',
      );
      found = this.machines.find(({ name }) => stdout.includes(`${name} Leader`));
      return found ? undefined : 'the managers have no leader';
    }, leader_ms_max);
    return found!;
  }

  async remove(): Promise<void> {
    await allEnded(this.machines.map((machine) => machine.remove())).finally(() => removeNetwork(this.layout));
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Returns the file's path there. */
export function copyTo(machine: Machine, file: string): string {
  const path = `/root/${basename(file)}`;
  copyFileSync(file, machine.path(path));
  return path;
}

/** What the guides say to type on one node, for the package at this path. */
export function installCommand(path: string, time: 'first' | 'upgrade'): string {
  if (path.endsWith('.deb')) {
    return `apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold ${path}`;
  }
  const then = time === 'first' ? 'systemctl daemon-reload && systemctl enable --now shoal' : 'shoal upgrade';
  return `tar -C /usr/local -xzf ${path} && ${then}`;
}

/** As `Promise.all`, but nothing is still under way when it rejects, and the machines are removed. */
export async function allEnded<T extends readonly unknown[] | []>(steps: T) {
  await Promise.allSettled(steps);
  return Promise.all(steps);
}
