import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Lab } from '../../../src/lab/lab.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { eventually } from '../eventually.js';
import { formCluster, shoal, shoalOutput, useTestLab } from '../lab.js';
import { importDebianBase } from './debian-base.js';
import { loadImage } from './images.js';
import { useProgram } from './programs.js';
import { servers } from './served-programs.js';
import type { Visit } from './visitor.js';

const context = join(packageRoot(), 'test/helpers/real-programs/released-project');

/** A stack with one replica, no health check and no update settings, and its visitors. Django's has a database, a migration and two workers. */
export class ReleasedSite {
  /** Since the last deployment began. */
  visits: Visit[] = [];
  /** The name of the last release. */
  release = '';
  environment: Record<string, string> = {};
  #number = 0;
  #visitor: ChildProcess | undefined;

  constructor(
    private readonly lab: () => Lab,
    readonly name: string,
  ) {}

  get failures(): Visit[] {
    return this.visits.filter(({ status }) => status !== 200);
  }

  async start(): Promise<void> {
    const program = fileURLToPath(new URL('./visitor.js', import.meta.url));
    const [command, ...args] = [...this.lab().clientPrefix(), process.execPath, program];
    this.#visitor = spawn(command!, [...args, this.lab().hosts[0]!.address, `${this.name}.test`]);
    createInterface(this.#visitor.stdout!).on('line', (line) => this.visits.push(JSON.parse(line)));
    await this.succeed('good');
  }

  stop(): void {
    this.#visitor?.stdin?.end();
  }

  shoal(line: string): Promise<string> {
    return shoalOutput(this.lab().hosts[0]!, ...line.split(' '));
  }

  /** `behaviour`: words that the files in the build context know. */
  async deploy(behaviour: string): Promise<{ code: number; output: string }> {
    this.release = `${++this.#number}-${behaviour}`;
    const file = join(this.lab().layout.directory, `${this.name}.yml`);
    writeFileSync(file, JSON.stringify({ services: this.#services(behaviour), volumes: { uploads: {} } }));
    this.visits = [];
    const deploy = ['stack', 'deploy', '--build', '--resolve-image=never', '-c', file, this.name];
    const { code, stdout, stderr } = await shoal(this.lab().hosts[0]!, ...deploy);
    return { code, output: stdout + stderr };
  }

  /** Returns the milliseconds from the first response of the release to the end of the command. */
  async succeed(behaviour: string): Promise<number> {
    const { code, output } = await this.deploy(behaviour);
    const endedAt_ms = Date.now();
    assert.equal(code, 0, output);
    await this.serves(this.release);
    return endedAt_ms - this.visits.find(({ body }) => body === this.release)!.sentAt_ms;
  }

  /** Waits until the release has answered so many more requests. A task that has left rotation may still be answering earlier ones. */
  async serves(release: string, requests = 10): Promise<void> {
    const from_ms = Date.now();
    const count = () => this.visits.filter(({ body, sentAt_ms }) => body === release && sentAt_ms >= from_ms).length;
    const problem = () => `${this.name} does not serve ${release}: ${JSON.stringify(this.visits.at(-1))}`;
    await eventually(async () => (count() >= requests ? undefined : problem()), 150_000);
  }

  #services(behaviour: string): object {
    const built = { build: { context, args: { RELEASE: this.release } }, init: true, environment: this.environment };
    const labels = {
      'shoal.http.host': `${this.name}.test`,
      'shoal.http.port': '8000',
      ...(behaviour === 'deaf' && { 'shoal.listen.timeout': '15s' }), // instead of five minutes
    };
    const size = behaviour === 'huge' && { mem_reservation: '5120G' };
    const web = { ...built, ...size, command: `sh start.sh ${this.name}`, deploy: { labels } };
    const volumes = ['uploads:/uploads'];
    if (this.name === 'uploads')
      return { web: { ...web, volumes }, worker: { ...built, volumes, command: 'sleep infinity' } };
    if (this.name === 'proxied') {
      const frontend = { ...web, build: { context }, command: 'sh start.sh frontend', depends_on: ['app'] };
      return { web: frontend, app: { ...built, volumes, command: web.command } };
    }
    if (this.name !== 'django') return { web };
    const healthcheck = { test: 'pg_isready -h 127.0.0.1' };
    return {
      db: { image: servers.postgres.image, command: ['sh', '-c', servers.postgres.script], healthcheck },
      migrate: { ...built, command: 'sh migrate.sh', depends_on: { db: { condition: 'service_healthy' } } },
      web: { ...web, image: 'django-app', depends_on: { migrate: { condition: 'service_completed_successfully' } } },
      worker: { image: 'django-app', init: true, environment: { DEPLOYED: this.release }, command: 'sleep infinity' },
      scheduler: { ...built, command: 'sleep infinity' },
    };
  }
}

/** Django, Express and nginx on one host, each with a release that works. */
export function useReleasedSites(names = ['django', 'express', 'nginx']) {
  useProgram('postgresql');
  const sites = names.map((name) => new ReleasedSite(() => lab(), name));
  after(() => {
    for (const site of sites) site.stop();
  });
  const lab = useTestLab(1);
  before(async () => {
    await formCluster(lab(), 1);
    await importDebianBase(lab().hosts[0]!, join(context, 'Dockerfile'));
    await loadImage(lab().hosts, servers.postgres.image);
    for (const site of sites) await site.start();
  });
  /** Waits for all, so that a failure leaves nothing running into the next test. */
  async function forEachSite(work: (site: ReleasedSite) => Promise<void>): Promise<void> {
    for (const outcome of await Promise.allSettled(sites.map(work)))
      if (outcome.status === 'rejected') throw outcome.reason;
  }
  return { django: sites[0]!, forEachSite, lab };
}
