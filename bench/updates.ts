import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import {
  nameOf,
  type Path,
  ServedPrograms,
  servers,
  type Workload,
} from '../test/helpers/real-programs/served-programs.js';
import type { Tally } from '../test/helpers/real-programs/steady-client.js';
import { formCluster } from './converge/swarm.js';
import { printTable } from './figures.js';

/** Requests that fail while real servers with default settings are updated, all services at the same time. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      programs: { type: 'string', default: Object.keys(servers).join() },
      replicas: { type: 'string', default: '1,3' },
      starts: { type: 'string', default: '20,0,5' },
      updates: { type: 'string', default: '20' },
      vs: { type: 'string' },
    },
  });
  if (values.vs !== undefined && values.vs !== 'swarm') throw new Error('--vs: only "swarm" is known');
  const programs = values.programs.split(',') as Workload['program'][];
  if (!programs.every((one) => one in servers)) throw new Error(`--programs: known are ${Object.keys(servers)}`);
  const numbers = (list: string) => list.split(',').map(Number);
  const starts = numbers(values.starts);
  // Programs and starts are paired in turn: all combinations at once would overload two cores.
  const workloads = numbers(values.replicas).flatMap((replicas) =>
    Array.from({ length: Math.max(programs.length, starts.length) }, (_, at) => ({
      program: programs[at % programs.length]!,
      replicas,
      start_s: starts[at % starts.length]!,
    })),
  );
  for (const isSwarm of values.vs ? [false, true] : [false])
    report(isSwarm ? 'Docker Swarm' : 'Shoal', workloads, await measure(isSwarm, workloads, Number(values.updates)));
}

async function measure(isSwarm: boolean, workloads: readonly Workload[], updates: number): Promise<Tally[]> {
  const daemonFlags = isSwarm ? undefined : [];
  const lab = await Lab.up({ name: 'bupd', hosts: 2, sharedEngine: undefined, engineFlags: [], daemonFlags });
  try {
    const socketOf = (host: Host) => (isSwarm ? host.engineSocket : host.apiSocket);
    await formCluster({ lab, socketOf });
    const paths: Path[] = isSwarm ? pathsOfSwarm() : ['route', 'port', 'loopback', 'virtual IP'];
    const served = new ServedPrograms(lab, socketOf(lab.hosts[0]!), workloads, paths);
    await served.deploy();
    const updateOften = async (workload: Workload) => {
      for (let count = 0; count < updates; count++) {
        await served.update(workload);
        if (isSwarm) await sleep(workload.start_s * 1000); // its updates end before the program has started
      }
    };
    return await served.underLoad(() => Promise.all(workloads.map(updateOften)));
  } finally {
    await lab.down();
  }
}

function pathsOfSwarm(): Path[] {
  if (existsSync('/proc/net/ip_vs')) return ['port', 'virtual IP'];
  console.error("Docker Swarm's load balancer needs IPVS, which this kernel lacks: measuring DNS round robin instead");
  return ['dnsrr'];
}

function report(title: string, workloads: readonly Workload[], tallies: readonly Tally[]): void {
  const paths = [...new Set(tallies.map(({ path }) => path))];
  const cell = (some: readonly Tally[]) => {
    if (some.length === 0) return '';
    const sent = some.reduce((sum, one) => sum + one.sent, 0);
    const longest_s = Math.max(...some.map(({ longest_ms }) => longest_ms)) / 1000;
    return `${some.flatMap(({ errors }) => errors).length} of ${sent}, ${longest_s.toFixed(1)} s`;
  };
  const row = (name: string, some: readonly Tally[]) => [
    name,
    ...paths.map((path) => cell(some.filter((one) => one.path === path))),
  ];
  const rows = workloads.map(nameOf).map((name) =>
    row(
      name,
      tallies.filter(({ service }) => service === name),
    ),
  );
  printTable([`${title}: failed, longest wait`, ...paths], [...rows, row('all', tallies)]);
  for (const { service, path, errors } of tallies)
    if (errors.length > 0) console.log(`${service}, ${path}: ${[...new Set(errors)].join('; ')}`);
}
