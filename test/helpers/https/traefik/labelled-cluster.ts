import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { httpRoutesOf } from '../../../../src/features/https/routes/http-routes.js';
import { createTraefikController } from '../../../../src/features/https/traefik/controller.js';
import { seededRandom } from '../../../../src/model/random.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import type { HttpRoute } from '../../../../src/model/types.js';
import { ApiFixture } from '../../api-fixture.js';
import { type CliEnvironment, cli } from '../../cli.js';

export interface LabelledService {
  name: string;
  stack?: string;
  image?: string;
  args?: string[];
  labels?: Record<string, string>;
  containerLabels?: Record<string, string>;
  /** Published and target port. */
  ports?: [number, number][];
  /** Further fields of the container's specification. */
  container?: object;
  /** Of Traefik beside the real one: its dynamic configuration in YAML. `SERVER(name)` is the URL of a server that echoes requests. */
  dynamic?: string;
}

/** Labels from lines `name=value`, whose names lack `traefik.http.`; with `traefik.enable`. */
export function traefikLabels(...lines: string[]): Record<string, string> {
  const entries = lines
    .map((line) => /^([^=]*)=(.*)$/s.exec(line)!)
    .map(([, name, value]) => [`traefik.http.${name}`, value]);
  return { 'traefik.enable': 'true', ...Object.fromEntries(entries) };
}

/** Traefik as most people run it. */
export const traefikService = (args: string[] = [], labels: Record<string, string> = {}): LabelledService => ({
  name: 'traefik',
  stack: 'edge',
  image: 'traefik:v3.7',
  args: ['--providers.swarm', '--entrypoints.web.address=:80', '--entryPoints.websecure.address=:443', ...args],
  labels,
  ports: [
    [80, 80],
    [443, 443],
  ],
});

export function specOfLabelled(service: LabelledService) {
  const { name, stack, image = 'app:1', args = [], labels, containerLabels, ports = [], container } = service;
  return {
    Name: name,
    Labels: { ...labels, ...(stack && { [stackLabel]: stack }) },
    TaskTemplate: { ContainerSpec: { Image: image, Args: args, Labels: containerLabels, ...container } },
    EndpointSpec: { Ports: ports.map(([PublishedPort, TargetPort]) => ({ PublishedPort, TargetPort })) },
  };
}

/** The real API and store, and of the controllers the one that records Traefik. It plans only when a change concerns it. */
export class LabelledCluster {
  readonly api = new ApiFixture();
  readonly view = this.api.backend.view;
  readonly host = `unix://${this.api.socket}`;
  readonly #controller = createTraefikController({ raftStatus: () => undefined })!;
  #isDue = false;

  async start(): Promise<this> {
    (await this.api.start()).backend.initCluster();
    await this.api.addEmptyEngine();
    this.api.backend.proposer.store.watch(({ changes }) => {
      this.#isDue ||= changes.some((change) => this.#controller.concerns(change, this.view));
    });
    return this;
  }

  #settle(): void {
    while (this.#isDue) {
      this.#isDue = false;
      for (const one of this.#controller.plan(this.view, Date.now(), seededRandom(1)).transactions)
        this.api.backend.commit(one);
    }
  }

  /** Creates the services, or replaces their specifications. */
  async put(...services: LabelledService[]): Promise<void> {
    for (const service of services) {
      const old = this.view.byName('Service', service.name);
      const path = old ? `/services/${old.ID}/update?version=${old.Version!.Index}` : '/services/create';
      const { status, text } = await this.api.call('POST', path, specOfLabelled(service));
      assert.ok(status < 300, `${service.name}: ${text}`);
      this.#settle();
    }
  }

  async tryShoal(line: string, environment?: CliEnvironment) {
    const result = await cli(this, line.split(' '), environment);
    this.#settle();
    return result;
  }

  /** Returns all that it prints. */
  async shoal(line: string, environment?: CliEnvironment): Promise<string> {
    const { code, out, err } = await this.tryShoal(line, environment);
    assert.equal(code, 0, err);
    return out + err;
  }

  switchOn = () => this.shoal('swarm update --http-labels traefik');

  /** Leaves a record of Traefik's service for which no file was read. */
  switchOnWithoutFiles(): void {
    const cluster = this.view.cluster()!;
    const Spec = { ...cluster.Spec, Labels: { ...cluster.Spec?.Labels, 'shoal.http.labels': 'traefik' } };
    this.api.backend.commit({ Operations: [{ Action: 'update', Cluster: { ...cluster, Spec } }] });
    this.#settle();
  }

  /** `files`: their contents by their paths in Traefik's container. */
  async switchOnWith(files: Record<string, string>): Promise<string> {
    const folder = mkdtempSync(join(tmpdir(), 'traefik-'));
    const flags = Object.entries(files).map(([target, text]) => {
      const source = join(folder, basename(target));
      writeFileSync(source, text);
      return ` --http-traefik-file ${source}:${target}`;
    });
    const line = `swarm update --http-labels traefik${flags.join('')}`;
    return this.shoal(line, { folder }).finally(() => rmSync(folder, { recursive: true }));
  }

  /** By the name of the router, and of the entry point if it has several. */
  get routes(): Record<string, HttpRoute> {
    return Object.fromEntries(httpRoutesOf(this.view).map((route) => [route.ID.split('/').at(-1), route]));
  }
}

/** The service NAME in a stack of that name, at NAME.test. Options of its router begin with a dot. */
export const site = (name: string, ...lines: string[]): LabelledService => ({
  name,
  stack: name,
  labels: traefikLabels(
    `routers.${name}.rule=Host(\`${name}.test\`)`,
    `services.${name}.loadbalancer.server.port=8000`,
    ...lines.map((line) => (line.startsWith('.') ? `routers.${name}${line}` : line)),
  ),
});
