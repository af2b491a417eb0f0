// `shoal upgrade --all` beside the sum of single upgrades, on machines with systemd. Needs root.
import { parseArgs } from 'node:util';
import { allEnded, copyTo, installCommand, MachineCluster } from '../test/package/machines/machine-cluster.js';
import { buildPackage } from '../test/package/machines/package-files.js';
import { median, printTable } from './figures.js';

const managers = 3;

export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      nodes: { type: 'string', default: '5' },
      rounds: { type: 'string', default: '3' },
      package: { type: 'string', default: 'deb' },
      // Of the packages for single upgrades; releases have xz.
      compression: { type: 'string', default: 'xz' },
    },
  });
  const [nodes, rounds, kind] = [Number(values.nodes), Number(values.rounds), values.package];
  if (kind !== 'deb' && kind !== 'tar') throw new Error('--package: use deb or tar');
  if (!(nodes >= managers && rounds >= 1)) throw new Error(`use at least ${managers} nodes and one round`);
  const cluster = new MachineCluster();
  const build = (version: string) => buildPackage(kind, cluster.folder, version, undefined, values.compression);
  try {
    const [oldest] = await allEnded([buildPackage(kind, cluster.folder, '90.0.0'), cluster.start(nodes)]);
    await cluster.form(oldest, managers);
    const times: { single_s: number; all_s: number }[] = [];
    for (let round = 1; round <= rounds; round++) {
      const [one, other] = [`9${round}.0.0`, `9${round}.1.0`];
      const files = await allEnded([build(one), build(other)]);
      const single_s = await upgradeEach(cluster, files[0]);
      const all_s = await upgradeAll(cluster, files[1]);
      const versions = await cluster.versions();
      if (versions.some((version) => version !== other)) throw new Error(`the nodes run ${versions}, not ${other}`);
      times.push({ single_s, all_s });
    }
    const ratios = times.map(({ single_s, all_s }) => all_s / single_s);
    printTable(
      ['round', 'single upgrades, s', '--all, s', 'ratio'],
      times.map(({ single_s, all_s }, at) => [
        `${at + 1}`,
        single_s.toFixed(1),
        all_s.toFixed(1),
        ratios[at]!.toFixed(2),
      ]),
    );
    console.log(`median ratio: ${median(ratios).toFixed(2)}`);
  } finally {
    await cluster.remove();
  }
}

async function secondsOf(step: () => Promise<unknown>): Promise<number> {
  const began_ms = performance.now();
  await step();
  return (performance.now() - began_ms) / 1000;
}

/** In the order of `--all`. Bringing the file to each machine, and logging in there, are not counted. */
async function upgradeEach(cluster: MachineCluster, file: string): Promise<number> {
  const leader = await cluster.leader();
  const order = [...cluster.machines];
  if (leader !== order[0]) order.splice(managers - 1, 0, ...order.splice(order.indexOf(leader), 1));
  const times_s: number[] = [];
  for (const machine of order) {
    const command = installCommand(copyTo(machine, file), 'upgrade');
    times_s.push(await secondsOf(() => machine.shell(command)));
  }
  console.error(`single: ${times_s.map((time_s) => time_s.toFixed(1)).join(' ')}`);
  return times_s.reduce((sum_s, time_s) => sum_s + time_s);
}

/** With the installation on the first node, and with packing and sending. */
async function upgradeAll({ machines: [first] }: MachineCluster, file: string): Promise<number> {
  const command = installCommand(copyTo(first!, file), 'upgrade');
  const own_s = await secondsOf(() => first!.shell(command));
  let steps = '';
  const others_s = await secondsOf(async () => {
    steps = await first!.run('shoal', 'upgrade', '--all', '--yes', '--format={{range .Upgraded}} {{.Seconds}}{{end}}');
  });
  console.error(
    `--all: ${own_s.toFixed(1)} s for the first node, ${others_s.toFixed(1)} s for the others:${steps.trimEnd()}`,
  );
  return own_s + others_s;
}
