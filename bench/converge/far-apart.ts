import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Host } from '../../src/lab/hosts/host.js';
import { Lab } from '../../src/lab/lab.js';
import { printTable } from '../figures.js';
import {
  ask,
  formCluster,
  leaderOf,
  managers,
  nodes,
  nodesReady,
  type Side,
  serviceSpec,
  waitUntilRunning,
} from './swarm.js';

/** After this time without a write the leader is idle, and is missed latest. */
const quiet_ms = 12_000;
/** By then the leader is gone, and nobody has missed it. */
const firstWrite_ms = 700;
/** Longer than it takes to find a node lost, and shorter than a daemon has for a restart. */
const away_ms = 10_000;

/**
 * Three managers and a worker, `--delay` ms from each other each way. The leader loses its power, or its daemon is killed, in turn. The time until a
 * config is created through each of the others, without a retry, and the nodes that were marked down meanwhile.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      delay: { type: 'string', default: '80' },
      losses: { type: 'string', default: '6' },
      installation: { type: 'string' },
    },
  });
  const { installation } = values;
  const hosts = { hosts: managers + 1, sharedEngine: undefined, engineFlags: [], daemonFlags: [] };
  const lab = await Lab.up({ name: 'bfar', ...hosts, ...(installation !== undefined && { installation }) });
  try {
    const side: Side = { lab, socketOf: (host) => host.apiSocket };
    const [first] = lab.hosts as [Host];
    for (const host of lab.hosts) await host.setDelay(Number(values.delay));
    await formCluster(side);
    await ask(side, first, 'POST', '/services/create', { ...serviceSpec('bench', 0, 0), Mode: { Global: {} } });
    const rows: string[][] = [];
    for (let loss = 0; loss < Number(values.losses); loss++) {
      await waitUntilRunning(side, first, { count: lab.hosts.length });
      await sleep(quiet_ms);
      rows.push(await loseLeader(side, loss));
      console.error(rows.at(-1)?.join('  '));
    }
    printTable(['the leader', 'next write', 'marked down'], rows);
  } finally {
    await lab.down();
  }
}

async function loseLeader(side: Side, loss: number): Promise<string[]> {
  const leader = await leaderOf(side);
  const others = side.lab.hosts.slice(0, managers).filter((host) => host !== leader);
  const losesPower = loss % 2 === 0;
  const began_ms = performance.now();
  const gone = losesPower ? leader.crash() : leader.signalDaemon('SIGKILL');
  await sleep(firstWrite_ms);
  // A service would also wait for every node to look its image up.
  await Promise.all(
    others.map((host) => ask(side, host, 'POST', '/configs/create', { Name: `${host.name}-${loss}`, Data: 'eA==' })),
  );
  const took_ms = performance.now() - began_ms;
  await gone;
  const down = new Set<string>();
  while (performance.now() - began_ms < away_ms) {
    for (const { Status } of await nodes(side, others[0] as Host)) {
      if (Status.State === 'down') down.add(Status.Addr === leader.address ? 'itself' : Status.Addr);
    }
  }
  await leader.start();
  await nodesReady(side);
  return [losesPower ? 'loses power' : 'is killed', `${Math.round(took_ms)} ms`, [...down].join(', ') || 'none'];
}
