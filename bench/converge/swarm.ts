import { request } from 'node:http';
import type { Host } from '../../src/lab/hosts/host.js';
import { Lab } from '../../src/lab/lab.js';
import { type Costs, median, printTable } from '../figures.js';
import {
  alternate,
  describeMissingTasks,
  type ExpectedTasks,
  image,
  type ListedTask,
  type StepTimes,
  serviceSpec as specOf,
  steps,
  tasksPath,
  timeWhenIdle as timedAfter,
  waitUntilSettled,
} from './workload.js';

export const managers = 3;
// Docker's agents ask the image's registry before each task, on every node: this one refuses at once, where Docker Hub, which no host of the
// lab reaches, would cost each batch ten seconds.
const registry = '127.0.0.1:1';
const attempt_ms = 100;
const answer_ms_max = 30_000;
const idle_ms_max = 5_000;

/** One orchestrator on hosts of its own, all but the last of them managers. Both speak Docker's API, so what is asked of them is the same. */
export interface Side {
  lab: Lab;
  socketOf(host: Host): string;
}

export interface SwarmComparison {
  sizes: readonly number[];
  rounds: number;
  /** How often the leader loses its power. A worker does so before, `rounds` times at most. */
  losses: number;
  /** Of Shoal; undefined for this one. */
  installation: string | undefined;
}

/**
 * The same work for Shoal and for Docker's own Swarm mode, in turn in one run: each on three managers and a worker with engines of their own.
 * Declared services until they run as `GET /tasks` tells it; tasks of a worker whose power is cut until as many run elsewhere; and the next write
 * that is acknowledged after the leader's is cut, tried ten times a second at both other managers.
 */
export async function compareWithSwarm({ sizes, rounds, losses, installation }: SwarmComparison): Promise<Costs> {
  const hosts = { hosts: managers + 1, sharedEngine: undefined, engineFlags: [] };
  const labs: Lab[] = [];
  try {
    labs.push(await Lab.up({ name: 'bswarm', ...hosts, daemonFlags: undefined }));
    labs.push(await Lab.up({ name: 'bshoal', ...hosts, daemonFlags: [], ...(installation && { installation }) }));
    const [one, other] = labs as [Lab, Lab];
    const swarm: Side = { lab: one, socketOf: (host) => host.engineSocket };
    const shoal: Side = { lab: other, socketOf: (host) => host.apiSocket };
    for (const side of [swarm, shoal]) await formCluster(side);
    const [rows, costs]: [string[][], Costs] = [[], {}];
    const compare = (what: string, theirs: readonly number[], ours: readonly number[], pick = median) => {
      const [their, own] = [pick(theirs), pick(ours)];
      rows.push([what, `${Math.round(their)} ms`, `${Math.round(own)} ms`, (own / their).toFixed(2)]);
      costs[`${what} ÷ Docker Swarm`] = own / their;
      console.error(rows.at(-1)?.join('  '));
    };
    const both = <T>(count: number, measure: (side: Side) => Promise<T>) =>
      alternate(
        count,
        () => measure(swarm),
        () => measure(shoal),
      );
    // Nothing that a side does for the first time is measured.
    if (sizes.length > 0) for (const side of [swarm, shoal]) await measureService(side, managers + 1);
    for (const size of sizes) {
      const [theirs, ours] = await both(rounds, (side) => measureService(side, size));
      for (const verb of steps) {
        const of = (times: readonly StepTimes[]) => times.map((one) => one[verb]);
        compare(`${verb} ${size}`, of(theirs), of(ours));
      }
    }
    if (losses > 0) {
      const workerLosses = Math.min(losses, rounds);
      compare('lost worker: its tasks run elsewhere', ...(await both(workerLosses, measureLostWorker)));
      const [theirs, ours] = await both(losses, measureLostLeader);
      for (const kind of ['write', 'deployment'] as const) {
        const of = (times: readonly FailoverTimes[]) => times.map((one) => one[kind]);
        compare(`lost leader: next ${kind}, median`, of(theirs), of(ours));
        compare(`lost leader: next ${kind}, worst`, of(theirs), of(ours), (times) => Math.max(...times));
      }
    }
    printTable(['', 'Docker Swarm', 'Shoal', 'ratio'], rows);
    return costs;
  } finally {
    for (const lab of labs) await lab.down();
  }
}

export async function formCluster(side: Side): Promise<void> {
  const [first, ...others] = side.lab.hosts as [Host, ...Host[]];
  const join = (host: Host) => ({ ListenAddr: `${host.address}:2377`, AdvertiseAddr: host.address });
  await ask(side, first, 'POST', '/swarm/init', join(first));
  const { JoinTokens } = await ask<{ JoinTokens: { Manager: string; Worker: string } }>(side, first, 'GET', '/swarm');
  for (const host of others) {
    const JoinToken = host.index <= managers ? JoinTokens.Manager : JoinTokens.Worker;
    await ask(side, host, 'POST', '/swarm/join', { ...join(host), RemoteAddrs: [`${first.address}:2377`], JoinToken });
  }
  await nodesReady(side);
  const [repo, tag] = image.split(':');
  for (const { engineSocket } of side.lab.hosts) {
    await call(engineSocket, 'POST', `/images/${image}/tag?repo=${registry}/${repo}&tag=${tag}`);
  }
}

export function serviceSpec(name: string, replicas: number, force: number): object {
  return specOf(name, replicas, force, `${registry}/${image}`);
}

/** Creates a service of `size`, scales it by half as many again, replaces all tasks at once and removes it. In ms. */
async function measureService(side: Side, size: number): Promise<StepTimes> {
  const [host] = side.lab.hosts as [Host];
  const update = async (replicas: number, force: number) => {
    const { Version } = await ask<{ Version: { Index: number } }>(side, host, 'GET', '/services/bench');
    await ask(
      side,
      host,
      'POST',
      `/services/bench/update?version=${Version.Index}`,
      serviceSpec('bench', replicas, force),
    );
  };
  const more = size + Math.ceil(size / 2);
  const create = await timed(async () => {
    await ask(side, host, 'POST', '/services/create', serviceSpec('bench', size, 0));
    await waitUntilRunning(side, host, { count: size });
  });
  const scale = await timed(async () => {
    await update(more, 0);
    await waitUntilRunning(side, host, { count: more });
  });
  const replace = await timed(async () => {
    await update(more, 1);
    await waitUntilRunning(side, host, { count: more, force: 1 });
  });
  const remove = await timed(() => removeService(side, host));
  return { create, scale, replace, remove };
}

async function measureLostWorker(side: Side): Promise<number> {
  const [host] = side.lab.hosts as [Host];
  const worker = side.lab.hosts.at(-1) as Host;
  await ask(side, host, 'POST', '/services/create', serviceSpec('bench', 8, 0));
  await waitUntilRunning(side, host, { count: 8 });
  const lost = (await nodes(side, host)).find(({ Status }) => Status.Addr === worker.address)?.ID as string;
  const time_ms = await timed(async () => {
    await worker.crash();
    await waitUntilRunning(side, host, { count: 8, without: lost });
  });
  await worker.start();
  await nodesReady(side);
  await removeService(side, host);
  return time_ms;
}

export async function leaderOf(side: Side): Promise<Host> {
  const [first] = side.lab.hosts as [Host];
  const leads = (await nodes(side, first)).find(({ ManagerStatus }) => ManagerStatus?.Leader);
  return side.lab.hosts.find(({ address }) => leads?.ManagerStatus?.Addr.startsWith(`${address}:`)) as Host;
}

/** Milliseconds until a config is created, and a service, whose image is looked up on the lost leader's node too. */
type FailoverTimes = Record<'write' | 'deployment', number>;

async function measureLostLeader(side: Side): Promise<FailoverTimes> {
  const leader = await leaderOf(side);
  const others = side.lab.hosts.slice(0, managers).filter((host) => host !== leader);
  const times = { write: 0, deployment: 0 };
  await timed(async () => {
    const cut = leader.crash();
    [times.write, times.deployment] = await Promise.all([
      nextWrite(side, others, '/configs/create', (Name) => ({ Name, Data: 'eA==' })),
      nextWrite(side, others, '/services/create', (name) => serviceSpec(name, 0, 0)),
    ]);
    await cut;
  });
  await leader.start();
  await nodesReady(side);
  const list = await ask<{ ID: string }[]>(side, others[0] as Host, 'GET', '/services');
  for (const { ID } of list) await ask(side, others[0] as Host, 'DELETE', `/services/${ID}`);
  return times;
}

/** Resolves with the milliseconds until the first object is created. Requests that hang on the way to the lost leader are not waited for. */
function nextWrite(
  side: Side,
  hosts: readonly Host[],
  path: string,
  specNamed: (name: string) => object,
): Promise<number> {
  const began_ms = performance.now();
  return new Promise((resolve) => {
    let attempts = 0;
    const timer = setInterval(() => {
      for (const host of hosts) {
        const body = specNamed(`write${Math.round(began_ms)}-${attempts++}`);
        ask(side, host, 'POST', path, body).then(
          () => {
            clearInterval(timer);
            resolve(performance.now() - began_ms);
          },
          () => {}, // the next one is on its way
        );
      }
    }, attempt_ms);
  });
}

function timed(work: () => Promise<void>): Promise<number> {
  return timedAfter(work, idle_ms_max);
}

export async function waitUntilRunning(side: Side, host: Host, wanted: ExpectedTasks): Promise<void> {
  await waitUntilSettled(async () =>
    describeMissingTasks(await ask<ListedTask[]>(side, host, 'GET', tasksPath), wanted),
  );
}

/** Removes the service, and waits until no engine has a container of it. */
async function removeService(side: Side, host: Host): Promise<void> {
  await ask(side, host, 'DELETE', '/services/bench');
  await waitUntilSettled(async () => {
    const lists = await Promise.all(
      side.lab.hosts.map((one) => call<unknown[]>(one.engineSocket, 'GET', '/containers/json?all=1')),
    );
    return lists.every((list) => list.length === 0) ? undefined : 'containers are left';
  });
}

interface ListedNode {
  ID: string;
  Status: { State: string; Addr: string };
  ManagerStatus?: { Leader?: boolean; Addr: string; Reachability: string };
}

export function nodes(side: Side, host: Host): Promise<ListedNode[]> {
  return ask<ListedNode[]>(side, host, 'GET', '/nodes');
}

export async function nodesReady(side: Side): Promise<void> {
  const [host] = side.lab.hosts as [Host];
  await waitUntilSettled(async () => {
    const list = await nodes(side, host).catch(() => []);
    const ready = list.filter(({ Status, ManagerStatus }) => {
      const isReachable = ManagerStatus === undefined || ManagerStatus.Reachability === 'reachable';
      return Status.State === 'ready' && isReachable;
    });
    return ready.length === side.lab.hosts.length ? undefined : `${ready.length} nodes are ready`;
  });
}

export function ask<T = unknown>(side: Side, host: Host, method: string, path: string, body?: object): Promise<T> {
  return call(side.socketOf(host), method, path, body);
}

/** One request on a connection of its own. Throws unless it succeeds. */
function call<T>(socketPath: string, method: string, path: string, body?: object): Promise<T> {
  return new Promise((resolve, reject) => {
    const headers = { 'content-type': 'application/json' };
    const sent = request({ socketPath, method, path, headers, timeout: answer_ms_max }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('error', reject);
      response.on('end', () => {
        if ((response.statusCode ?? 500) >= 300) reject(new Error(`${method} ${path}: ${response.statusCode} ${text}`));
        else resolve((text === '' ? undefined : JSON.parse(text)) as T);
      });
    });
    sent.on('timeout', () => sent.destroy(new Error(`${method} ${path}: no answer`)));
    sent.on('error', reject);
    sent.end(body === undefined ? undefined : JSON.stringify(body));
  });
}
