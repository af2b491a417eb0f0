import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildImageArchive } from '../../../src/lab/image.js';
import { run } from '../../../src/lab/run.js';
import { splitWords } from '../../../src/model/shell-words.js';
import { eventually } from '../eventually.js';
import { dockerOutput, relaxedHeartbeat, useTestLab } from '../lab.js';
import { loadImage } from '../real-programs/images.js';
import { useRegistry } from '../registry.js';
import { converged, nodesReady } from '../service.js';
import { runInTask } from '../task-shell.js';
import { previousRelease, useRelease } from './releases.js';
import { type RequestTarget, startRequestsTo } from './request-load.js';

interface Workload {
  /** The end of its `service create`. Without it, the service is one of `stack`. */
  args?: string;
  replicas?: number;
  port?: number;
  /** At `hostnameOf` its name. */
  hasRoute?: boolean;
  isBackedUp?: boolean;
  /** The paths of its volumes. */
  data?: string[];
}

const registryAddress = '10.99.0.100:5000';

/** Responds on port 80 only, whatever the image exposes. */
const onPort80 = `trap 'exit 0' TERM; httpd -f -p 80 -h /www & wait`;

const stack = (label = '') => `services:
  notes:
    image: shoal/web:1
    ports: ["8086:80"]
    volumes: ["pages:/named", "/anonymous", "/srv/notes:/bound"]
  site:
    image: site:1
    command: [sh, -c, "${onPort80}"]
    deploy:
      labels: { shoal.http.host: app-site.test, shoal.http.certificate: "off", ${label} }
volumes:
  pages: {}
`;

/** All respond with "v1". The tags `latest` move to "v2" once they run. */
export const workloads: Record<string, Workload> = {
  app_notes: { port: 8086, data: ['/named', '/anonymous', '/bound'] },
  app_site: { hasRoute: true },
  cache: { args: '--mount target=/anonymous shoal/web:1', port: 8080, data: ['/anonymous'] },
  db: {
    args: `--with-registry-auth --mount source=rows,target=/named --mount target=/anonymous ${registryAddress}/db:1`,
    port: 8081,
    isBackedUp: true,
    data: ['/named', '/anonymous', '/of-image'],
  },
  files: {
    args: '--http-port 80 --mount source=uploads,target=/named shoal/web:1',
    port: 8082,
    hasRoute: true,
    data: ['/named'],
  },
  single: { args: '--http-port 80 local:latest', port: 8083, hasRoute: true },
  site: { args: `site:1 sh -c "${onPort80}"`, hasRoute: true },
  unresolved: { args: '--no-resolve-image local:latest', port: 8084 },
  web: {
    args: `--http-port 80 --with-registry-auth ${registryAddress}/web:latest`,
    replicas: 2,
    port: 8085,
    hasRoute: true,
  },
};

const hostnameOf = (name: string) => `${name.replace('_', '-')}.test`;

export interface ServingCluster {
  /** The previous release's `--defaults`. */
  defaults: string;
  /** Of three nodes. */
  managers: number;
}

/** Three nodes that run the workloads, set up by the previous release's own daemon and client. The third has the stack. */
export function useServingCluster({ defaults, managers }: ServingCluster) {
  const installation = useRelease(previousRelease);
  const lab = useTestLab(3, { installation, engineFlags: [`--insecure-registry=${registryAddress}`] });
  const registry = useRegistry(lab);
  const manager = () => lab().host('1');
  const shoal = (line: string) =>
    run(join(installation, 'bin/shoal'), ['-H', `unix://${manager().apiSocket}`, ...splitWords(line)], {
      env: { DOCKER_CONFIG: registry.at('') },
    });
  const onEngines = (...args: string[]) =>
    Promise.all(lab().hosts.map(({ engineSocket }) => run('docker', ['-H', `unix://${engineSocket}`, ...args])));
  const backupFlags = (name: string) =>
    `--volume-backup @yearly --volume-backup-password password --volume-backup-repository ${registry.at(`restic-${name}`)}`;
  const tasksOf = (name: string) => converged(manager(), name, workloads[name]!.replicas ?? 1);
  /** `label`: one more for the route of the stack, as YAML. */
  function deployLine(label?: string): string {
    writeFileSync(registry.at('stack.yaml'), stack(label));
    return `stack deploy -c ${registry.at('stack.yaml')} app`;
  }
  const written: string[] = [];

  function targets(): RequestTarget[] {
    return Object.entries(workloads).flatMap(([name, { port, hasRoute }]) =>
      [port ?? [], hasRoute ? 80 : []].flat().map((each) => ({
        urls: lab().hosts.map(({ address }) => `http://${address}:${each}/?${name}`),
        headers: { host: hostnameOf(name) },
        prefix: 'v1 ',
        pause_ms: 100,
        timeout_ms: 120_000, // as long as a node holds a request
      })),
    );
  }

  /** Adds a line to a file in each volume, and checks that the file has all earlier lines. */
  async function appendAndCheckData(line: string): Promise<void> {
    written.push(line);
    for (const [name, { data = [] }] of Object.entries(workloads)) {
      const [task] = await tasksOf(name);
      for (const path of data) {
        const found = await runInTask(lab(), task!, `echo ${line} >>${path}/lines; cat ${path}/lines`);
        assert.deepEqual(found.split('\n'), written, `${path} of ${name}`);
      }
    }
  }

  /** Requests every port and route once on each node. */
  async function requestEach(): Promise<undefined> {
    const [program = '', ...curl] = [...lab().clientPrefix(), ...'curl -sSf --fail-early --noproxy * -m 15'.split(' ')];
    for (const { urls, headers } of targets()) await run(program, [...curl, '-H', `Host: ${headers!.host}`, ...urls]);
  }

  /** Fails unless every request to every port and route gets a response from the first image. */
  async function underTraffic(change: () => Promise<void>): Promise<void> {
    const client = startRequestsTo(lab(), targets());
    await change()
      .then(requestEach)
      .catch(async (error) => {
        await client.stop();
        throw error;
      });
    const { requests, slowest_ms, errors } = await client.stop();
    console.log(`      ${requests} requests, the slowest ${slowest_ms} ms`);
    assert.deepEqual(errors, {});
  }

  before('form the cluster', async () => {
    await shoal(`swarm init --defaults ${defaults} ${relaxedHeartbeat}`);
    for (const host of lab().hosts.slice(1)) {
      const token = (await shoal(`swarm join-token -q ${host.index <= managers ? 'manager' : 'worker'}`)).trim();
      await dockerOutput(host, 'swarm', 'join', '--token', token, `${manager().address}:2377`);
    }
    await nodesReady(manager(), 3);
  });

  before('provide the images', async () => {
    await loadImage(lab().hosts, 'restic/restic:0.18.1');
    await registry.publish('web', 'latest');
    await registry.publish('db', '1', 'VOLUME /of-image');
    await onEngines('tag', 'shoal/web:1', 'local:latest');
    // With the defaults of 0.3, a route without a port leads to port 80, whatever the image exposes.
    const exposed = defaults === '0.3' ? 9000 : 80;
    await onEngines('import', `--change=EXPOSE ${exposed}`, await buildImageArchive(lab().layout.directory), 'site:1');
  });

  before('start the services, back up, and move the tags', async () => {
    writeFileSync(registry.at('password'), 'for-restic');
    await shoal(`secret create password ${registry.at('password')}`);
    // Every node has the directory, so a task could start without its data.
    for (const host of lab().hosts) await host.exec(['mkdir', '-p', '/srv/notes']);
    for (const node of ['node1', 'node2']) await shoal(`node update --availability pause ${node}`);
    await shoal(deployLine());
    for (const node of ['node1', 'node2']) await shoal(`node update --availability active ${node}`);
    for (const [name, { args, replicas = 1, port, hasRoute, isBackedUp }] of Object.entries(workloads)) {
      if (args === undefined) continue;
      const flags = [
        port && `-p ${port}:80`,
        hasRoute && `--http-host ${hostnameOf(name)} --http-certificate off`,
        isBackedUp && backupFlags(name),
      ];
      await shoal(`service create -d --name ${name} --replicas ${replicas} ${flags.filter(Boolean).join(' ')} ${args}`);
    }
    await appendAndCheckData('backed-up');
    await shoal('volume backup rows');
    await registry.publish('web', 'latest', 'ENV VERSION=v2');
    await onEngines('tag', 'shoal/web:2', 'local:latest');
    await eventually(requestEach);
  });

  return { lab, manager, deployLine, tasksOf, appendAndCheckData, requestEach, underTraffic };
}
