import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { type CommandOutput, run, tryRun } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { eventually } from '../eventually.js';
import { startLoad } from '../load-generator.js';
import { loadImage } from './images.js';

export const stackFile = join(packageRoot(), 'deploy/stacks/production.yml');
export const sites = ['shop', 'blog'] as const;
export const databasePassword = 'open sesame';
/** For `somebody` with the password `canary` (`htpasswd -nbB`). */
const registryUsers = 'somebody:$2y$05$.5MQ1acZ4hb9VHhrUdct.uVdc4SjYwDWJiqbd46JVtkA3W2Eu1PzW';

/** What the owner of `production.yml` does with Docker's client, at the socket of a Docker Swarm or of Shoal. `folder`: for the client's files. */
export class StackOwner {
  constructor(
    private readonly socket: string,
    private readonly folder: string,
  ) {}

  get environment() {
    return { DOCKER_HOST: `unix://${this.socket}`, DOCKER_CONFIG: join(this.folder, 'client'), DOCKER_BUILDKIT: '0' };
  }

  docker(args: readonly string[], input = '', env = {}): Promise<string> {
    return run('docker', args, { input, env: { ...this.environment, ...env } });
  }

  /** Gives the hosts the images of Docker Hub, and the cluster its secrets. */
  async prepare(hosts: readonly Host[]): Promise<void> {
    for (const image of ['traefik:v3', 'nginx:1', 'postgres:18', 'registry:2'] as const) await loadImage(hosts, image);
    await this.docker(['secret', 'create', 'db_password', '-'], databasePassword);
    await this.docker(['secret', 'create', 'registry_users', '-'], `${registryUsers}\n`);
  }

  deploy(version: number, ...files: string[]): Promise<string> {
    const flags = (files.length === 0 ? [stackFile] : files).flatMap((file) => ['-c', file]);
    const args = ['stack', 'deploy', '--detach', '--with-registry-auth', ...flags, 'production'];
    return this.docker(args, '', { VERSION: String(version) });
  }

  /** Builds a version of the site and pushes it to the stack's registry. No engine keeps it, so that each has to pull with the login. */
  async publish(version: number): Promise<void> {
    const [context, image] = [join(this.folder, 'site'), `127.0.0.1:5000/site:${version}`];
    mkdirSync(context, { recursive: true });
    writeFileSync(
      join(context, 'Dockerfile'),
      `FROM nginx:1\nRUN echo v${version} >/usr/share/nginx/html/index.html\n`,
    );
    await this.docker(['build', '--tag', image, context]);
    await eventually(async () => {
      await this.docker(['login', '--username', 'somebody', '--password-stdin', '127.0.0.1:5000'], 'canary');
      return undefined;
    });
    await this.docker(['push', image]);
    await this.docker(['image', 'rm', '--force', image]);
  }
}

/** Waits until each host answers for both sites with the version. */
export async function sitesAnswer(lab: Lab, hosts: readonly Host[], version: number): Promise<void> {
  for (const { address } of hosts) {
    for (const site of sites) {
      await eventually(async () => {
        const { stdout, stderr } = await request(lab, address, site);
        return stdout.trim() === `v${version}` ? undefined : `${site} at ${address}: ${stdout}${stderr}`;
      });
    }
  }
}

function request(lab: Lab, address: string, site: string): Promise<CommandOutput> {
  const curl = ['curl', '-sS', '--noproxy', '*', '--max-time', '5', '-H', `Host: ${site}.example.com`];
  const [program = '', ...args] = [...lab.clientPrefix(), ...curl, `http://${address}/`];
  return tryRun(program, args);
}

/** Makes the change while clients ask the hosts for both sites: for one on kept connections, for the other on new ones. Prints the figures. */
export async function underRequests(lab: Lab, hosts: readonly Host[], change: () => Promise<void>) {
  const urls = hosts.map(({ address }) => `http://${address}/`);
  const loads = await Promise.all(
    sites.map((site, at) =>
      startLoad(lab, '--pause=50', `--host=${site}.example.com`, ...(at === 0 ? ['--keep-alive'] : []), ...urls),
    ),
  );
  const stop = () => Promise.all(loads.map((load) => load.stop()));
  await change().finally(stop);
  const reports = await stop();
  const requests = reports.reduce((sum, report) => sum + report.requests, 0);
  const failed = reports.reduce((sum, report) => sum + report.failed, 0);
  assert.ok(requests > 0);
  console.log(`      ${requests} requests, ${failed} failed`);
  const errors = reports.flatMap(({ errors }, at) =>
    Object.entries(errors).map(([error, count]) => `${count} of ${sites[at]} at ${error}`),
  );
  return { requests, errors };
}
