import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import { ask, formCluster, leaderOf, managers, type Side } from './converge/swarm.js';
import { command, image } from './converge/workload.js';
import { processWith, proportionalSet_bytes } from './cpu-time.js';
import { printTable } from './figures.js';

/** Of each stack, with 0 replicas: they fill the Raft log at no cost to the engines. */
const stoppedServices = 10;

/**
 * The memory of three managers that run the tasks too, under constant deployments. Each turn updates a lasting stack, deploys one under a
 * new name and removes the one before it, so that whatever is kept for a name or an id shows. A row has the highest of its samples, one after each turn.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      minutes: { type: 'string', default: '120' },
      every: { type: 'string', default: '10' },
    },
  });
  // The lab outlives this process, so a signal must lead to the clean-up below.
  const interruption = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => interruption.abort());
  const folder = mkdtempSync(join(tmpdir(), 'shoal-bench-memory-'));
  const lab = await Lab.up({
    name: 'bmem',
    hosts: managers,
    sharedEngine: undefined,
    engineFlags: [],
    daemonFlags: [],
  });
  try {
    const side: Side = { lab, socketOf: (host) => host.apiSocket };
    await formCluster(side);
    const daemons = lab.hosts.map(({ apiSocket }) => processWith(['daemon', apiSocket]));
    const began_ms = performance.now();
    const minutes = () => (performance.now() - began_ms) / 60_000;
    const rows: string[][] = [];
    let turns = 0;
    while (minutes() < Number(values.minutes)) {
      const until = minutes() + Number(values.every);
      let highest = daemons.map(() => 0);
      while (minutes() < until) {
        interruption.signal.throwIfAborted();
        await takeTurn(lab.hosts[turns % managers] as Host, folder, ++turns);
        highest = daemons.map((pid, at) => Math.max(highest[at]!, proportionalSet_bytes(pid)));
      }
      const leader = await leaderOf(side);
      const { Version } = await ask<{ Version: { Index: number } }>(side, leader, 'GET', '/services/shop_web');
      const memory = highest.map((bytes, at) => `${Math.round(bytes / 1e6)} MB${lab.hosts[at] === leader ? '*' : ''}`);
      rows.push([minutes().toFixed(0), String(2 * turns), String(Version.Index), await snapshotsOf(leader), ...memory]);
      console.error(rows.at(-1)?.join('  '));
    }
    printTable(['minute', 'deployments', 'Raft entries', 'snapshots', ...lab.hosts.map(({ name }) => name)], rows);
    console.log('* the leader');
  } finally {
    await lab.down();
    rmSync(folder, { recursive: true });
  }
}

async function takeTurn(host: Host, folder: string, turn: number): Promise<void> {
  const shoal = async (...words: string[]) => {
    const { code, stderr } = await host.exec(['shoal', ...words]);
    if (code !== 0) throw new Error(`shoal ${words.join(' ')}: ${stderr}`);
  };
  const deploy = (stack: string, port: number, replicas: number) => {
    writeFileSync(join(folder, 'compose.yml'), JSON.stringify(composeFile(port, replicas, turn)));
    return shoal('stack', 'deploy', '--quiet', '--compose-file', join(folder, 'compose.yml'), stack);
  };
  await deploy('shop', 8080, 3);
  await deploy(`preview${turn}`, 9000 + (turn % 1000), 1);
  await shoal('service', 'logs', 'shop_web');
  await shoal('stack', 'ps', 'shop');
  if (turn > 1) await shoal('stack', 'rm', `preview${turn - 1}`);
}

function composeFile(port: number, replicas: number, turn: number): object {
  const deploy = { replicas, update_config: { parallelism: 0, monitor: '1ms' } };
  const service = { image, command, environment: { TURN: String(turn) } };
  const stopped = Array.from({ length: stoppedServices }, (_, at) => [
    `job${at}`,
    { ...service, deploy: { replicas: 0 } },
  ]);
  return { services: { web: { ...service, ports: [`${port}:80`], deploy }, ...Object.fromEntries(stopped) } };
}

async function snapshotsOf(host: Host): Promise<string> {
  const { stdout } = await host.exec(['curl', '--unix-socket', host.apiSocket, 'http://localhost/shoal/metrics']);
  return /^swarm_raft_snapshot_latency_seconds_count (\d+)/m.exec(stdout)?.[1] ?? '0';
}
