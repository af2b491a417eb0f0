import assert from 'node:assert/strict';
import { newestLevel } from '../../src/model/feature-level.js';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { api, getFromClient, shoal, shoalOutput } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';
import { runInTask } from '../helpers/task-shell.js';
import { type Release, releases } from '../helpers/upgrades/releases.js';
import { useServingCluster, workloads } from '../helpers/upgrades/serving-cluster.js';
import { swarmOf, upgrade } from '../helpers/upgrades/upgrade-node.js';

const adopt = 'swarm update --defaults latest';

interface EngineContainer {
  Id: string;
  ImageID: string;
  Labels: Record<string, string>;
  Ports: { PublicPort?: number }[];
}

/** Each release has a test file that calls this, since one takes minutes. */
export function describeDefaultsFrom(version: string): void {
  describe(`a cluster of ${version} with routes, ports, volumes and backups, on its way to the latest defaults`, function () {
    this.timeout(600_000);
    defaultsFrom(releases.find((each) => each.version === version)!);
  });
}

function defaultsFrom(release: Release): void {
  const { lab, manager, backupFlags, tasksOf, appendAndCheckData, underTraffic } = useServingCluster(release);
  const hasOpenPorts = release.version === '0.3.0';
  const all = Object.keys(workloads);
  const type = (line: string, host = manager()) => shoalOutput(host, ...splitWords(line));
  const status = async () => (await shoal(manager(), 'status')).stdout;
  const settings = async (host = manager()): Promise<Record<string, string>[]> =>
    (await type('swarm settings --format json', host))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  const namesOf = (found: { service: string }[]) => [...new Set(found.map(({ service }) => service))];

  /** The running containers of the workloads, as the engines list them. */
  async function containers() {
    for (const name of all) await tasksOf(name);
    const found = [];
    for (const { engineSocket, address } of lab().hosts) {
      const { body } = await api<EngineContainer[]>({ apiSocket: engineSocket }, 'GET', '/containers/json');
      for (const { Id, ImageID, Labels, Ports } of body) {
        const service = Labels['com.docker.swarm.service.name'] ?? '';
        const ports = Ports.flatMap(({ PublicPort }) => PublicPort ?? []);
        if (all.includes(service)) found.push({ service, Id, ImageID, address, ports });
      }
    }
    return found.sort((a, b) => a.service.localeCompare(b.service));
  }

  /** The services whose tasks an outside client reaches directly, at a port that the engine has or had for them. */
  async function openServices(): Promise<string[]> {
    const open = [];
    for (const one of [...first, ...(await containers())]) {
      for (const port of new Set(one.ports)) if (await getFromClient(lab(), one.address, port)) open.push(one);
    }
    return namesOf(open).sort();
  }

  /** Makes a change that must fail no request, change no image, lose no data, and replace the tasks of exactly these services. */
  async function changeSafely(replaced: string[], change: () => Promise<unknown>): Promise<void> {
    const before = await containers();
    await appendAndCheckData('before');
    await underTraffic(async () => {
      await change();
      const after = await containers();
      await appendAndCheckData('after');
      const images = (found: typeof first) => found.map(({ service, ImageID }) => `${service} ${ImageID}`);
      assert.deepEqual(images(after), images(first));
      assert.deepEqual(namesOf(after.filter(({ Id }) => !before.some((one) => one.Id === Id))), replaced);
    });
  }

  let first: Awaited<ReturnType<typeof containers>>;
  let openAtFirst: string[];
  let output: string;

  before(async () => {
    first = await containers();
    assert.deepEqual(namesOf(first), all);
    openAtFirst = await openServices();
    assert.deepEqual(openAtFirst, hasOpenPorts ? all.filter((name) => workloads[name]!.port) : []);
  });

  it('is upgraded under traffic without replacing a task', async () => {
    await changeSafely([], async () => {
      for (const host of lab().hosts) await upgrade(host);
      await nodesReady(manager(), 3);
      await eventually(async () => (await swarmOf(manager())).FeatureLevel!.Level === newestLevel, 'the newest level');
    });
  });

  it('keeps its old defaults through the upgrade and a dry run', async () => {
    const before = await settings();
    assert.equal(`${before[0]!.Defaults}.0`, release.version);
    assert.match(await status(), /^Defaults:.*shoal swarm update --defaults latest$/m);
    await type(`${adopt} --dry-run`);
    assert.deepEqual(await settings(), before);
    assert.deepEqual(await openServices(), openAtFirst);
  });

  it('adopts the defaults with one command, which fails no request, changes no image and loses no data', async () => {
    await changeSafely(hasOpenPorts ? ['cache', 'db', 'files', 'single', 'unresolved', 'web'] : [], async () => {
      output = await type(`${adopt} --yes`);
    });
  });

  if (hasOpenPorts) {
    it('has closed the task ports, also those of a service with data in an anonymous volume', async () => {
      assert.deepEqual(await openServices(), []);
    });

    it('adopts the settings that need preparation with the printed command', async () => {
      const [, command, names] = /shoal (swarm update --defaults latest --confirm (\S+))/.exec(output)!;
      const old = (await settings()).filter(({ Value, Latest }) => Value !== Latest).map(({ Name }) => Name);
      assert.deepEqual(old, names!.split(','));
      await changeSafely([], () => type(`${command} --yes`));
    });

    it('finishes a service that kept a value, once the owner has removed the cause', async () => {
      assert.match(output, /http-default-port stays "fixed" for site\./);
      await changeSafely([], async () => {
        await type(`service update -d ${backupFlags('cache')} cache`);
        await type('service update -d --http-port 80 site');
        await type(`${adopt} --yes`);
      });
      assert.deepEqual(await openServices(), []);
    });
  }

  it('has nothing left to adopt, and no problem', async () => {
    assert.match(await type(`${adopt} --yes`), /Nothing to change/);
    await eventually(() => status().then((text) => (/^Defaults:|^warning:|^error:/m.test(text) ? text : undefined)));
  });

  it("restores the release's backup, and adds one with the anonymous volumes to its repository", async () => {
    await type('volume restore --as restored rows');
    await type('service create -d --name reader --mount source=restored,target=/named shoal/web:1');
    const [reader] = await converged(manager(), 'reader', 1);
    assert.equal(await runInTask(lab(), reader!, 'cat /named/lines'), 'backed-up');
    assert.match(await type('volume backup db'), /^Backed up/m);
    const check = workloads.db!.data!.map((path) => `grep -q after ${path}/lines`).join(' && ');
    assert.match(await type(`volume verify --command "${check}" db`), /Verified/);
  });

  it('ends with the settings of a new cluster', async () => {
    const adopted = await settings();
    const spare = lab().host('3');
    await type('swarm leave', spare);
    await type('swarm init', spare);
    assert.deepEqual(adopted, await settings(spare));
  });
}
