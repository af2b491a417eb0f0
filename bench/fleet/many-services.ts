import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { printTable } from '../figures.js';
import { inNetworkNamespace } from '../network-namespace.js';
import { FleetCluster } from './cluster.js';
import { costRow, measureCost, memoryOf } from './cpu-cost.js';
import type { Entries } from './hollow-network.js';
import { profileTime, waitForCount } from './waiting.js';

const servicesOfNetwork = 30;
const publishEvery = 10;
const failingNodes = 2;
const pause_ms = 10_000;
/** For the last changes to reach the nodes. What differs after that is stale. */
const arrival_ms = 5_000;

interface ListedTask {
  ID: string;
  ServiceID: string;
  Spec: { ForceUpdate?: number };
  Status: { State: string };
  NetworksAttachments: { Addresses: string[] }[];
}

/**
 * Thousands of small services on overlay networks are all deployed again at once. Meanwhile two hollow nodes are lost, and two others stand still for ten
 * seconds. Afterwards each node's tables of ports, virtual IPs and names are compared with the tasks that the API lists.
 */
export function run(args: string[]): Promise<void> {
  return inNetworkNamespace(() => measure(args)); // the managers are real daemons, which publish the ports and set up tunnels
}

async function measure(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      nodes: { type: 'string', default: '23' },
      services: { type: 'string', default: '3000' },
      tasks: { type: 'string', default: '8500' },
      profile: { type: 'string' },
    },
  });
  const [nodes, services, tasks] = [values.nodes, values.services, values.tasks].map(Number) as [
    number,
    number,
    number,
  ];
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => process.exit(1));
  const cluster = await FleetCluster.start(values.profile, false, []);
  const rows: string[][] = [];
  const phase = async (what: string, work: () => Promise<void>) => {
    const from = profileTime();
    rows.push(costRow(what, await measureCost(await cluster.processesByRole(), work), tasks));
    if (values.profile !== undefined) console.error(`${what}: in the profiles from ${from} to ${profileTime()}`);
    console.error(rows.at(-1)!.join('  '));
  };
  const specOf = (at: number, ForceUpdate: number) => ({
    Name: `service${at}`,
    TaskTemplate: {
      ContainerSpec: { Image: `web@sha256:${'0'.repeat(64)}` },
      Networks: [{ Target: `network${Math.floor(at / servicesOfNetwork)}` }],
      ForceUpdate,
    },
    Mode: { Replicated: { Replicas: Math.floor(tasks / services) + Number(at < tasks % services) } },
    EndpointSpec: { Ports: at % publishEvery === 0 ? [{ PublishedPort: 20_000 + at, TargetPort: 80 }] : [] },
  });
  const running = async () => {
    const wanted: ListedTask[] = await cluster.anyManager.ok('GET', '/tasks?filters={"desired-state":["running"]}');
    return wanted.filter(({ Status }) => Status.State === 'running');
  };
  try {
    const healthy = nodes - 2 * failingNodes;
    await cluster.startNodes([Math.ceil(healthy / 2), Math.floor(healthy / 2), failingNodes, failingNodes]);
    const [paused, lost] = cluster.hollow.slice(-2);
    for (let at = 0; at < services / servicesOfNetwork; at++)
      await cluster.anyManager.ok('POST', '/networks/create', { Name: `network${at}`, Driver: 'overlay' });
    const numbers = new Map<string, number>();
    await phase('services are created', async () => {
      await cluster.onAll(services, async (manager, at) => {
        numbers.set((await manager.ok('POST', '/services/create', specOf(at, 0))).ID, at);
      });
      await waitForCount('all tasks run', () => cluster.runningTasks(), tasks);
    });

    let resumed = Promise.resolve(true);
    await phase('all again, while nodes fail', async () => {
      await cluster.onAll(services, async (manager, at) => {
        if (at === Math.floor(services / 3)) lost!.kill('SIGSTOP');
        if (at === Math.floor(services / 2)) {
          paused!.kill('SIGSTOP');
          resumed = sleep(pause_ms).then(() => paused!.kill('SIGCONT'));
        }
        const { Version } = await manager.ok('GET', `/services/service${at}`);
        await manager.ok('POST', `/services/service${at}/update?version=${Version.Index}`, specOf(at, 1));
      });
      const updated = async () => (await running()).filter(({ Spec }) => Spec.ForceUpdate === 1).length;
      await waitForCount('all tasks are new', updated, tasks, 1_000);
    });
    await resumed;
    await waitForCount('the paused nodes are back', () => cluster.readyNodes(), nodes - failingNodes);
    await cluster.anyManager.ok('GET', '/swarm').then(({ Version, Spec }) => {
      const Labels = { ...Spec.Labels, 'shoal.rebalance': 'off' }; // tasks must stand still for the comparison
      return cluster.anyManager.ok('POST', `/swarm/update?version=${Version.Index}`, { ...Spec, Labels });
    });
    await waitForCount('no task moves', async () => (await running()).length, tasks, 1_000);
    await sleep(arrival_ms);

    const expected = new Set(
      (await running()).flatMap((task) => entriesOf(task, specOf(numbers.get(task.ServiceID)!, 1))),
    );
    const tables = (
      await Promise.all(cluster.hollow.slice(0, -1).map((one) => cluster.ask<Entries[]>(one, 'entries')))
    ).flat();
    const stale = tables.flatMap((entries) => entries.filter((entry) => !expected.has(entry)));
    const missing = tables
      .map((entries) => new Set(entries))
      .flatMap((has) => [...expected].filter((one) => !has.has(one)));
    printTable(['', 's', 'leader, CPU s', 'followers', 'nodes', 'others', 'idle', 'µs each: managers', 'all'], rows);
    console.log(
      `${tables.length} nodes, ${expected.size} entries each: ${stale.length} stale, ${missing.length} missing`,
    );
    const [down, leaders] = ['a node is down', 'planning begins'].map((message) => cluster.timesLogged(message));
    console.log(
      `nodes taken for lost: ${down}, of which ${2 * failingNodes} are silenced; changes of the leader: ${leaders! - 1}`,
    );
    console.log(`memory of each manager: ${cluster.managers.map(({ pid }) => memoryOf(pid!)).join(', ')}`);
    for (const entry of [...stale.slice(0, 5), ...missing.slice(0, 5)]) console.log(entry);
    if (stale.length + missing.length > 0) process.exitCode = 1;
  } finally {
    cluster.hollow.at(-2)?.kill('SIGCONT');
    await cluster.end();
  }
}

/** What every node must have for a running task. */
function entriesOf(
  { ID, NetworksAttachments }: ListedTask,
  { Name, EndpointSpec }: { Name: string; EndpointSpec: { Ports: { PublishedPort: number }[] } },
): Entries {
  return [
    `virtual ${Name} ${ID}`,
    `name ${Name} ${NetworksAttachments.at(-1)!.Addresses[0]!.split('/')[0]}`,
    ...EndpointSpec.Ports.map(({ PublishedPort }) => `port ${PublishedPort} ${ID}`),
  ];
}
