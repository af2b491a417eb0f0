import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { type Costs, printTable } from '../figures.js';
import { FleetCluster } from './cluster.js';
import { type CPUCost, costRow, measureCost, memoryOf } from './cpu-cost.js';
import { builtImage, commonImages } from './hollow-images.js';
import { profileTime, waitForCount } from './waiting.js';

const pollOneService_ms = 50;
const settle_ms = 5_000;

/**
 * A large cluster on one machine: three real managers (`shoal daemon`, a process each, with Raft, disk and mutual TLS over loopback) and hollow
 * nodes, a few processes of many (see hollow-nodes.ts). Measures how fast tasks start and what that costs each part, managers'
 * memory, the cost of an idle fleet, how soon the tasks of a tenth of the nodes run elsewhere when these fall silent at once, and with
 * `--cycles` whether memory is released when everything is removed and created again.
 */
export async function run(args: string[]): Promise<Costs> {
  const { values } = parseArgs({
    args,
    options: {
      nodes: { type: 'string', default: '1000' },
      tasks: { type: 'string', default: '100000' },
      services: { type: 'string', default: '100' },
      processes: { type: 'string', default: '2' },
      heartbeat: { type: 'string', default: '1' },
      idle: { type: 'string', default: '10' },
      cycles: { type: 'string', default: '0' },
      busy: { type: 'string', default: '0' },
      installation: { type: 'string' },
      'no-lookups': { type: 'boolean' },
      profile: { type: 'string' },
      flags: { type: 'string', default: '' },
    },
  });
  const [nodes, services] = [Number(values.nodes), Number(values.services)];
  const replicas = Math.ceil(Number(values.tasks) / services);
  const tasks = replicas * services;
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => process.exit(1));
  const flags = values.flags.split(' ').filter((flag) => flag !== '');
  const cluster = await FleetCluster.start(values.profile, Number(values.cycles) > 0, flags, values.installation);
  const costs: string[][] = [];
  const figures: string[][] = [];
  const record = (what: string, figure: string) => {
    console.error(`${what}: ${figure}`);
    figures.push([what, figure]);
  };
  const phase = async (what: string, work: () => Promise<void>, count?: number): Promise<CPUCost> => {
    const parts = await cluster.processesByRole();
    const from = profileTime();
    const cost = await measureCost(parts, work);
    if (values.profile !== undefined) console.error(`${what}: in the profiles from ${from} to ${profileTime()}`);
    const { own_ms, elapsed_ms } = cluster.longestBlock(from);
    const row = [...costRow(what, cost, count), `${own_ms} (${elapsed_ms})`];
    console.error(row.join('  '));
    costs.push(row);
    return cost;
  };
  const memory = () => cluster.managers.map(({ pid }) => memoryOf(pid as number)).join(', ');
  const recordMemory = async (when: string) => {
    const { managers, nodes } = await cluster.heapSizes();
    record(`memory of each manager, ${when}`, memory());
    record(`held by each manager (heap + beside, MB), ${when}`, managers.join(', '));
    record(`held by each process of nodes, ${when}`, nodes.join(', '));
  };
  const startAll = async () => {
    await cluster.createServices(services, replicas);
    // One service after the other: to count all tasks again and again would be work for a manager that is measured.
    for (let at = 0; at < services; at++) {
      await waitForCount(
        `all tasks of service ${at} run`,
        () => cluster.runningTasksOf(at),
        replicas,
        pollOneService_ms,
      );
    }
  };
  try {
    await cluster.setHeartbeat(Number(values.heartbeat));
    const lost = Math.ceil(nodes / 10); // the last process has those that will fall silent
    await phase(
      'nodes join',
      async () => {
        await cluster.startNodes([...shares(nodes - lost, Number(values.processes)), lost]);
        await waitForCount('all nodes are ready', () => cluster.readyNodes(), nodes);
      },
      nodes,
    );
    record('memory of each manager, no tasks', memory());

    if (Number(values.busy) > 0) cluster.takeCPU(Number(values.busy));
    const start = await phase('tasks start', startAll, tasks);
    record(
      `${tasks} tasks of ${services} services on ${nodes} nodes: tasks a second`,
      (tasks / start.seconds).toFixed(0),
    );
    const all = start.leader + start.followers + start.nodes + start.others + start.idle;
    record('CPU time that other work took meanwhile', `${((100 * start.others) / all).toFixed(0)} %`);
    record('memory of each manager', memory());

    await sleep(settle_ms);
    const idle = await phase('nothing happens', () => sleep(Number(values.idle) * 1000));
    const share = (one: number) => `${((100 * one) / idle.seconds).toFixed(1)} % of a core`;
    record('idle: all managers, all nodes', `${share(idle.leader + idle.followers)}, ${share(idle.nodes)}`);

    if (!values['no-lookups']) {
      await phase('lookup of an image on one node', () => cluster.lookUpImage(builtImage));
      await phase('lookup of an image on every node', () => cluster.lookUpImage(commonImages[0]!));
      await phase('lookup of an image on no node', () => cluster.lookUpImage('absent'));
      if (!(await cluster.findsImageOn('hollow0', builtImage))) throw new Error(`${builtImage} was not found`);
    }

    if (Number(values.cycles) > 0) await recordMemory('everything started once');
    for (let cycle = 1; cycle <= Number(values.cycles); cycle++) {
      await phase(
        `removed, ${cycle}`,
        async () => {
          await cluster.removeServices(services);
          await waitForCount('no container is left', () => cluster.containers(), 0);
        },
        tasks,
      );
      await sleep(settle_ms);
      await recordMemory(`everything removed ${cycle} times`);
      await phase(`started again, ${cycle}`, startAll, tasks);
      await sleep(settle_ms);
      await recordMemory(`everything started ${cycle + 1} times`);
    }

    let down = 0;
    const healing = await phase(
      `${lost} nodes lost`,
      async () => {
        cluster.suspendLostNodes();
        const began = performance.now();
        const markedDown = (count: number) => async () => Math.min(cluster.timesLogged('a node is down'), count);
        await waitForCount('the loss is noticed', markedDown(1), 1);
        down = (performance.now() - began) / 1000;
        await waitForCount('all lost nodes are down', markedDown(lost), lost);
        await waitForCount('all tasks run again', () => cluster.runningTasks(), tasks);
      },
      tasks / 10,
    );
    record(`${lost} nodes silent at once: first found down`, `${down.toFixed(1)} s`);
    record(`${lost} nodes silent at once: all their tasks run elsewhere`, `${healing.seconds.toFixed(1)} s`);
    record('memory of each manager then', memory());
    record('healthy nodes that were taken for lost', String(cluster.timesLogged('a node is down') - lost));
    record('tasks of healthy nodes that were replaced', String(await cluster.replacedTasks(nodes - lost)));
    record('calls that had to be repeated', String(cluster.refusedCalls));
    record('elections', String(cluster.timesLogged('planning begins') - 1));
    printTable(
      [
        '',
        's',
        'leader, CPU s',
        'followers',
        'nodes',
        'others',
        'idle',
        'µs each: managers',
        'all',
        'longest block, ms',
      ],
      costs,
    );
    printTable(['', ''], figures);
    return {
      "managers' CPU time per task, µs": (1e6 * (start.leader + start.followers)) / tasks,
      'idle managers, % of a core': (100 * (idle.leader + idle.followers)) / idle.seconds,
      'tasks of lost nodes run elsewhere, s': healing.seconds,
    };
  } finally {
    await cluster.end();
  }
}

/** `count` in so many parts, as even as can be. */
function shares(count: number, parts: number): number[] {
  return Array.from(
    { length: parts },
    (_, at) => Math.floor(((at + 1) * count) / parts) - Math.floor((at * count) / parts),
  );
}
