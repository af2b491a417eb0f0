import Docker from 'dockerode';
import type { Host } from '../../src/lab/hosts/host.js';
import { Lab } from '../../src/lab/lab.js';
import { eventually } from './eventually.js';
import { api, chooseTimeouts } from './lab.js';
import { sharedLabName } from './mocha-hooks.js';

/**
 * Hosts that several test files use, one after the other: starting and removing three takes 10 s of processor time. Every process of mocha has
 * a lab of its own, and removes from it what a file leaves behind; the lab itself is removed in the end (mocha-hooks.ts).
 */
let lab: Lab | undefined;

const hosts_max = 3;
/** For tests of constraints, and of images from a registry on the lab's client, which has no certificate. */
const engineFlags = ['--label=disk=ssd', '--insecure-registry=10.99.0.100:5000'];

/**
 * Gives a `describe` up to three hosts that are in no cluster and whose engines have the lab's images and nothing else. Tests may do anything to
 * them that a restart of the host undoes; those that need other hosts, or change files of theirs, take `useTestLab`.
 */
export function useSharedLab(hosts = hosts_max): () => Lab {
  let hasFailed = false;
  before(async function () {
    this.timeout(180_000);
    chooseTimeouts(this);
    lab ??= await Lab.up({
      name: sharedLabName(),
      hosts: hosts_max,
      sharedEngine: undefined,
      engineFlags,
      daemonFlags: [],
    });
  });
  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });
  after(async function () {
    this.timeout(120_000);
    const used = lab;
    if (used === undefined) return;
    lab = undefined;
    // What a failed test leaves may be anything.
    if (hasFailed) return used.down();
    try {
      await clean(used);
    } catch (error) {
      await used.down();
      throw error;
    }
    lab = used;
  });
  return () => {
    if (lab === undefined) throw new Error('the hosts do not exist before the first test');
    return Object.create(lab, { hosts: { value: lab.hosts.slice(0, hosts) } }) as Lab;
  };
}

/** Takes the hosts out of their cluster, as users would, and removes what was started on them otherwise. */
async function clean({ hosts }: Lab): Promise<void> {
  await Promise.all(
    hosts.map(async (host) => {
      if (host.isUp()) await host.heal();
      await host.start();
    }),
  );
  const managers: Host[] = [];
  for (const host of hosts) {
    const { status, body } = await api<{ ID: string }[]>(host, 'GET', '/services');
    if (status !== 200) continue;
    managers.push(host);
    await Promise.all(body.map(({ ID }) => api(host, 'DELETE', `/services/${ID}`)));
  }
  // Otherwise a node that leaves waits for the grace periods of its tasks.
  await Promise.all(hosts.map(removeContainers));
  await Promise.all(hosts.filter((host) => !managers.includes(host)).map(leaveCluster));
  for (const host of managers) await leaveCluster(host);
  await Promise.all(hosts.map(emptyEngine));
}

async function leaveCluster(host: Host): Promise<void> {
  const { status, body } = await api<{ message?: string }>(host, 'POST', '/swarm/leave?force=true');
  if (status !== 200 && body?.message !== 'This node is not part of a swarm')
    throw new Error(`${host.name} does not leave its cluster: ${status} ${body?.message}`);
  await api(host, 'DELETE', '/shoal/trash');
}

const engineOf = (host: Host) => new Docker({ socketPath: host.engineSocket });

/** For what is removed by the daemon at the same time, or together with something else. */
function ignoreRemoved(error: { statusCode?: number }): void {
  if (error.statusCode !== 404 && error.statusCode !== 409) throw error;
}

/** Returns how many containers there were. */
async function removeContainers(host: Host): Promise<number> {
  const engine = engineOf(host);
  const containers = await engine.listContainers({ all: true });
  const remove = (id: string) => engine.getContainer(id).remove({ force: true, v: true }).catch(ignoreRemoved);
  await Promise.all(containers.map(({ Id }) => remove(Id)));
  return containers.length;
}

/** Removes containers, volumes, networks, and images that are not the lab's. */
async function emptyEngine(host: Host): Promise<void> {
  await eventually(async () => ((await removeContainers(host)) === 0 ? undefined : `${host.name} has containers`));
  const engine = engineOf(host);
  for (const { Name } of (await engine.listVolumes()).Volumes ?? [])
    await engine.getVolume(Name).remove({ force: true });
  // Those of a Swarm that the engine has left are listed for a moment more, and go by themselves.
  const networks = (await engine.listNetworks()).filter(({ Scope }) => Scope !== 'swarm');
  for (const { Id, Name } of networks)
    if (!['bridge', 'host', 'none'].includes(Name)) await engine.getNetwork(Id).remove();
  for (const { RepoTags, RepoDigests } of await engine.listImages()) {
    const names = [...(RepoTags ?? []), ...(RepoDigests ?? [])];
    for (const name of names.filter((one) => !/^(shoal\/web|<none>)[:@](?!shoal-)/.test(one)))
      await engine.getImage(name).remove({ force: true }).catch(ignoreRemoved);
  }
}
