import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import type { VolumeMove } from '../src/model/types.js';
import { eventually } from '../test/helpers/eventually.js';
import { api, formCluster, shoalOutput } from '../test/helpers/lab.js';
import { loadImage } from '../test/helpers/real-programs/images.js';
import { dataFolder, lockingServer } from '../test/helpers/real-programs/numbered-rows.js';
import { Pgbench } from '../test/helpers/real-programs/pgbench.js';
import { installProgram } from '../test/helpers/real-programs/programs.js';
import { printTable } from './figures.js';

/** The time without writes of PostgreSQL under pgbench when its volume moves, beside a restart in place. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      scale: { type: 'string', default: '50' },
      rate: { type: 'string', default: '200' },
      rounds: { type: 'string', default: '3' },
    },
  });
  const programs = await installProgram('postgresql');
  const lab = await Lab.up({ name: 'bmove', hosts: 2, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  const [manager] = lab.hosts as [Host];
  const pgbench = new Pgbench(lab, programs, manager.address);
  const shoal = (line: string, ...more: string[]) => shoalOutput(manager, ...line.split(' '), ...more);
  const until = (sql: string) =>
    eventually(
      async () => ((await pgbench.ask(sql).catch(String)) === 't' ? undefined : `not yet: ${sql}`),
      120_000,
      500,
    );
  /** In seconds: the longest time between two transactions, by the database's own history. */
  const gapOf = async (line: string) => {
    await sleep(5_000);
    const since = await pgbench.ask("select localtimestamp - interval '1 s'");
    await shoal(line);
    await until(`select max(mtime) > greatest(pg_postmaster_start_time(), '${since}') from pgbench_history`);
    const gaps = `select mtime - lag(mtime) over (order by mtime) as gap from pgbench_history where mtime > '${since}'`;
    return Number(await pgbench.ask(`select extract(epoch from max(gap)) from (${gaps}) as gaps`)).toFixed(2);
  };
  try {
    await Promise.all([formCluster(lab, 1), loadImage(lab.hosts, 'postgres:18')]);
    const mount = `source=data,target=${dataFolder}`;
    const create = `service create --no-resolve-image --name db -p 5432:5432 --update-monitor 1s --stop-grace-period 1m`;
    await shoal(`${create} --mount ${mount} postgres:18 sh -c`, lockingServer);
    await until('select true');
    await pgbench.fill(Number(values.scale));
    await pgbench.ask('checkpoint');
    pgbench.start(Number(values.rate));
    const rows: string[][] = [];
    for (let round = 0; round < Number(values.rounds); round++) {
      const restart = await gapOf('service update --force db');
      const home = (await shoal('service ps --filter desired-state=running --format {{.Node}} db')).trim();
      const pause = await gapOf(`volume move data ${lab.hosts.find(({ name }) => name !== home)!.name}`);
      const move = (await api<{ Moves: VolumeMove[] }>(manager, 'GET', '/shoal/volume-moves')).body.Moves.at(-1)!;
      const sums = await pgbench.sums();
      if (new Set(sums).size !== 1) throw new Error(`the sums differ: ${sums}`);
      rows.push([(move.SentBytes / 1e6).toFixed(0), restart, pause, (move.PassMilliseconds / 1000).toFixed(2)]);
    }
    printTable(['sent, MB', 'no writes in a restart, s', 'in a move, s', 'last pass, s'], rows);
  } finally {
    await pgbench.stop();
    await lab.down();
  }
}
