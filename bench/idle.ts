import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import { ask, formCluster, managers, nodes, type Side, serviceSpec, waitUntilRunning } from './converge/swarm.js';
import { type ProcessTreeUse, processTreeUse, processWith } from './cpu-time.js';
import { median, printTable } from './figures.js';
import { measureIdleServer } from './idle-server.js';

const replicas = 4;

interface MeasuredSide extends Side {
  name: string;
  /** The programs that are measured on each host: words in the command line by what the program is called in the table. */
  programs(host: Host): Record<string, string[]>;
}

interface MeasuredProcess {
  name: string;
  pid: number;
}

/** What a process took of one round. */
interface ProcessLoad {
  percent: number;
  /** Each second. */
  wakeUps: number;
  megabytes: number;
}

/**
 * What daemons take while nothing happens: processor time and memory of each with its child processes. Three managers and a worker or more, with one service
 * that publishes a port on an overlay network and one without either; beside them the same for Docker's Swarm mode, and for another build of Shoal.
 * All run at the same time, so that other work on the machine affects them alike. `--server` measures a single server instead.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      seconds: { type: 'string', default: '60' },
      rounds: { type: 'string', default: '3' },
      settle: { type: 'string', default: '60' },
      workers: { type: 'string', default: '1' },
      before: { type: 'string' },
      server: { type: 'boolean', default: false },
      'no-swarm': { type: 'boolean', default: false },
      'no-services': { type: 'boolean', default: false },
    },
  });
  if (values.server) return measureIdleServer(Number(values.rounds));
  const hosts = managers + Number(values.workers);
  const sides: MeasuredSide[] = [];
  try {
    if (!values['no-swarm']) sides.push(await startSwarm(hosts));
    if (values.before !== undefined) sides.push(await startShoal(hosts, 'bbefore', 'Shoal before', values.before));
    sides.push(await startShoal(hosts, 'bshoal', 'Shoal'));
    for (const side of sides) {
      await formCluster(side);
      if (!values['no-services']) await startServices(side);
    }
    const processes = (await Promise.all(sides.map(findProcesses))).flat();
    await pause(Number(values.settle));
    const rounds: ProcessLoad[][] = [];
    const loads: string[] = [];
    for (let round = 0; round < Number(values.rounds); round++) {
      rounds.push(await measure(processes, Number(values.seconds)));
      loads.push(loadavg()[0]!.toFixed(1));
    }
    const rows = processes.map(({ name }, at) => {
      const of = (field: keyof ProcessLoad) => median(rounds.map((round) => round[at]![field]));
      return [name, `${of('percent').toFixed(2)} %`, of('wakeUps').toFixed(1), `${of('megabytes').toFixed(0)} MB`];
    });
    printTable(['', 'of a core', 'wake-ups a second', 'memory'], rows);
    console.log(`load of the machine after each round: ${loads.join(', ')}`);
  } finally {
    for (const { lab } of sides) await lab.down();
  }
}

async function startSwarm(hosts: number): Promise<MeasuredSide> {
  const lab = await Lab.up({
    name: 'bswarm',
    hosts,
    sharedEngine: undefined,
    engineFlags: [],
    daemonFlags: undefined,
  });
  return {
    lab,
    name: 'Docker in Swarm mode',
    socketOf: (host) => host.engineSocket,
    programs: (host) => ({ '': ['dockerd', host.engineSocket] }),
  };
}

async function startShoal(hosts: number, name: string, title: string, installation?: string): Promise<MeasuredSide> {
  const options = installation === undefined ? {} : { installation };
  const lab = await Lab.up({ name, hosts, sharedEngine: undefined, engineFlags: [], daemonFlags: [], ...options });
  return {
    lab,
    name: title,
    socketOf: (host) => host.apiSocket,
    programs: (host) => ({ '': ['daemon', host.apiSocket], ', its engine': ['dockerd', host.engineSocket] }),
  };
}

async function startServices(side: MeasuredSide): Promise<void> {
  const [host] = side.lab.hosts as [Host];
  await ask(side, host, 'POST', '/networks/create', { Name: 'net', Driver: 'overlay' });
  const published = {
    ...serviceSpec('bench', replicas, 0),
    Networks: [{ Target: 'net' }],
    EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080 }] },
  };
  await ask(side, host, 'POST', '/services/create', published);
  await ask(side, host, 'POST', '/services/create', serviceSpec('plain', replicas, 0));
  await waitUntilRunning(side, host, { count: replicas });
}

async function findProcesses(side: MeasuredSide): Promise<MeasuredProcess[]> {
  const [first] = side.lab.hosts as [Host];
  const list = await nodes(side, first);
  const processes = side.lab.hosts.flatMap((host) => {
    const { ManagerStatus } = list.find(({ Status }) => Status.Addr === host.address) ?? {};
    const role = ManagerStatus === undefined ? 'worker' : ManagerStatus.Leader ? 'leader' : 'manager';
    return Object.entries(side.programs(host)).map(([program, words]) => ({
      name: `${side.name}: ${role}${program}`,
      pid: processWith(words),
    }));
  });
  return processes.sort((a, b) => a.name.localeCompare(b.name));
}

async function measure(processes: readonly MeasuredProcess[], seconds: number): Promise<ProcessLoad[]> {
  const now = () => processes.map(({ pid }): ProcessTreeUse => processTreeUse(pid));
  const before = now();
  const began_ms = performance.now();
  await pause(seconds);
  const after = now();
  const passed = (performance.now() - began_ms) / 1000;
  return after.map(({ seconds: used, wakeUps, bytes }, at) => ({
    percent: (100 * (used - before[at]!.seconds)) / passed,
    wakeUps: (wakeUps - before[at]!.wakeUps) / passed,
    megabytes: bytes / 1e6,
  }));
}

function pause(seconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 1000 * seconds));
}
