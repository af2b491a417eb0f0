import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { newestLevel } from '../../src/model/feature-level.js';
import { splitWords } from '../../src/model/shell-words.js';
import type { Cluster } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, getFromClient, shoal, shoalOutput } from '../helpers/lab.js';
import { converged, nodesOf, nodesReady } from '../helpers/service.js';
import { runInTask } from '../helpers/task-shell.js';
import { previousRelease } from '../helpers/upgrades/releases.js';
import { type ServingCluster, useServingCluster, workloads } from '../helpers/upgrades/serving-cluster.js';
import { swarmOf, upgrade } from '../helpers/upgrades/upgrade-node.js';

interface EngineContainer {
  Names: string[];
  Id: string;
  ImageID: string;
  Labels: Record<string, string>;
  Ports: { PublicPort?: number }[];
}

/** Each engine has imported the images itself, and given them its own IDs. */
async function contentOf({ engineSocket }: Host, imageID: string): Promise<string> {
  const path = `/images/${imageID}/json`;
  const { body } = await api<{ RootFS: object; Config: object }>({ apiSocket: engineSocket }, 'GET', path);
  return JSON.stringify([body.RootFS, body.Config]);
}

/** Each of the previous release's defaults versions has a test file that calls this, since one takes minutes. */
export function describeUpgrade(cluster: ServingCluster): void {
  const { defaults, managers } = cluster;
  describe(`a cluster of ${previousRelease.version} with the defaults of ${defaults}, ${managers} of 3 nodes as managers, routes, ports, volumes and backups`, function () {
    this.timeout(600_000);
    testUpgrade(cluster);
  });
}

function testUpgrade(cluster: ServingCluster): void {
  const { lab, manager, deployLine, tasksOf, appendAndCheckData, requestEach, underTraffic } =
    useServingCluster(cluster);
  const all = Object.keys(workloads);
  const type = (line: string, host = manager()) => shoalOutput(host, ...splitWords(line));
  const status = async () => (await shoal(manager(), 'status')).stdout;
  const settingsAt = async (host: Host) => ({
    listed: await type('swarm settings --format json', host),
    labels: (await api<Cluster>(host, 'GET', '/swarm')).body.Spec!.Labels,
  });
  const namesOf = (found: { service: string }[]) => [...new Set(found.map(({ service }) => service))];

  /** The running containers of the workloads, as the engines list them. */
  async function containers() {
    for (const name of all) await tasksOf(name);
    const found = [];
    for (const host of lab().hosts) {
      const { body } = await api<EngineContainer[]>({ apiSocket: host.engineSocket }, 'GET', '/containers/json');
      for (const { Id, Names, ImageID, Labels, Ports } of body) {
        const service = Labels['com.docker.swarm.service.name'] ?? '';
        const ports = Ports.flatMap(({ PublicPort }) => PublicPort ?? []);
        if (all.includes(service))
          found.push({ service, Id, name: Names[0], image: await contentOf(host, ImageID), host, ports });
      }
    }
    return found.sort((a, b) => a.service.localeCompare(b.service));
  }

  /** The services whose tasks an outside client reaches directly, at a port that the engine has or had for them. */
  async function openServices(): Promise<string[]> {
    const open = [];
    for (const one of [...first, ...(await containers())]) {
      for (const port of new Set(one.ports)) if (await getFromClient(lab(), one.host.address, port)) open.push(one);
    }
    return namesOf(open).sort();
  }

  const images = (found: typeof first) => found.map(({ service, image }) => `${service} ${image}`);

  /** Makes a change that must fail no request, replace no container, and lose no data. */
  async function changeSafely(change: () => Promise<unknown>): Promise<void> {
    const before = await containers();
    await appendAndCheckData('before');
    await underTraffic(async () => {
      await change();
      await appendAndCheckData('after');
      const replaced = (await containers()).filter(({ Id }) => !before.some((one) => one.Id === Id));
      assert.deepEqual(namesOf(replaced), []);
    });
  }

  /** Checks that the workloads are back after a crash of these containers, with their images, data, ports and routes. */
  async function recoversFrom(crashed: typeof first): Promise<void> {
    // A project's container starts again, under the name of its new task.
    const isCrashed = ({ name }: (typeof first)[number]) => crashed.some((one) => one.name === name);
    await eventually(
      async () => {
        const found = await containers();
        return found.length === first.length && !found.some(isCrashed);
      },
      'the tasks are back',
      120_000,
    );
    await eventually(requestEach);
    await appendAndCheckData('crashed');
    assert.deepEqual(images(await containers()), images(first));
  }

  let first: Awaited<ReturnType<typeof containers>>;

  before(async () => {
    first = await containers();
    assert.deepEqual(namesOf(first), all);
    const published = all.filter((name) => workloads[name]!.port);
    assert.deepEqual(await openServices(), cluster.defaults === '0.3' ? published : []);
  });

  it('is upgraded under traffic without replacing a task', () =>
    changeSafely(async () => {
      for (const host of lab().hosts) await upgrade(host);
      await nodesReady(manager(), 3);
      await eventually(async () => (await swarmOf(manager())).FeatureLevel!.Level === newestLevel, 'the newest level');
    }));

  it('replaces no task and moves no route when its stack is deployed again unchanged', () =>
    changeSafely(async () => {
      if (cluster.defaults !== '0.3') return type(deployLine());
      // The upgrade has given the route a port label, which the file lacks.
      const { stderr } = await shoal(manager(), ...splitWords(deployLine()));
      const [, label, port] = /could move from port 80 .* Add (\S+)=(\d+) /.exec(stderr) ?? assert.fail(stderr);
      return type(deployLine(`${label}: "${port}"`));
    }));

  if (cluster.defaults === '0.3')
    it('keeps the source of HTTP requests, until the command in the notes of the migration changes it', () =>
      changeSafely(async () => {
        const events = await type('events --type cluster --format json');
        const [, command] = /stays off, .*?run \\"shoal (.*?)\\"/.exec(events) ?? assert.fail(events);
        assert.equal((await settingsAt(manager())).labels['shoal.http.proxy-subnet'], 'off');
        await type(command!);
        await type('swarm update --http-proxy-subnet ""');
      }));

  it('keeps all data when its containers crash', async () => {
    // A new task of a service that is not pinned gets the image that has the tag by then.
    const crashed = (await containers()).filter(({ service }) => service !== 'unresolved');
    for (const { host, Id } of crashed) await docker(host, 'engine', 'kill', Id);
    await recoversFrom(crashed);
  });

  it('waits for the data of a node that is down', async () => {
    const host = lab().host('3');
    await type('service update -q --image shoal/web:1 unresolved');
    const crashed = (await containers()).filter((one) => one.host === host);
    await host.crash();
    const isDown = async () => (await nodesOf(manager())).some(({ Status }) => Status.State === 'down');
    await eventually(isDown, 'the node is down', 180_000);
    await host.start();
    await nodesReady(manager(), 3);
    await recoversFrom(crashed);
  });

  it("restores the release's backup, and adds one with the anonymous volumes to its repository", async () => {
    await type('volume restore --as restored rows');
    await type('service create -d --name reader --mount source=restored,target=/named shoal/web:1');
    const [reader] = await converged(manager(), 'reader', 1);
    assert.equal(await runInTask(lab(), reader!, 'cat /named/lines'), 'backed-up');
    assert.match(await type('volume backup db'), /^Backed up/m);
    const check = workloads.db!.data!.map((path) => `grep -q crashed ${path}/lines`).join(' && ');
    assert.match(await type(`volume verify --command "${check}" db`), /Verified/);
  });

  it('ends with the closed task ports, the status, the settings and the labels of a new cluster', async () => {
    assert.deepEqual(await openServices(), []);
    await eventually(() => status().then((text) => (/^Defaults:|^warning:|^error:/m.test(text) ? text : undefined)));
    const upgraded = await settingsAt(manager());
    const spare = lab().host('3');
    await type('swarm leave --force', spare);
    await type('swarm init', spare);
    assert.deepEqual(upgraded, await settingsAt(spare));
  });
}
