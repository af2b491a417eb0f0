import { parseArgs } from 'node:util';
import { packageRoot } from '../src/model/package-root.js';
import { installRelease, releases } from '../test/helpers/upgrades/releases.js';
import { run as converge } from './converge/run.js';
import { alternate } from './converge/workload.js';
import { type Costs, median, printTable } from './figures.js';
import { run as fleet } from './fleet/run.js';
import { run as release } from './release.js';

const benchmarks: Record<string, (installation: string[]) => Promise<Costs | undefined>> = {
  release: (installation) => release([...installation, '--rounds=3']),
  converge: (installation) => converge([...installation, '--vs=swarm', '--sizes=16', '--rounds=3', '--losses=0']),
  fleet: (installation) => fleet([...installation, '--idle=20', '--no-lookups']),
};

/** It leaves room for the noise of a quiet machine. */
const ratio_max = 1.15;

const options = {
  against: { type: 'string', default: releases.at(-1)!.version },
  only: { type: 'string', default: Object.keys(benchmarks).join() },
  rounds: { type: 'string', default: '2' },
} as const;

/** Runs the headline benchmarks in turn with a release and with this build. Fails if a cost has grown. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options });
  const former = releases.find(({ version }) => version === values.against);
  if (former === undefined) throw new Error(`--against must be one of ${releases.map(({ version }) => version)}`);
  const names = values.only.split(',');
  if (!names.every((name) => name in benchmarks)) throw new Error(`--only must list some of ${options.only.default}`);
  const directory = await installRelease(former);
  const rows: string[][] = [];
  for (const name of names) {
    const measure = (installation: string) => () => benchmarks[name]!(['--installation', installation]);
    const runs = await alternate(Number(values.rounds), measure(directory), measure(packageRoot()));
    for (const cost of Object.keys(runs[0][0]!)) {
      const [before, now] = runs.map((all) => median(all.map((costs) => costs![cost]!))) as [number, number];
      const hasGrown = now > before * ratio_max;
      const figures = [before, now, now / before].map((figure) => figure.toFixed(2));
      rows.push([`${name}: ${cost}`, ...figures, hasGrown ? 'has grown' : '']);
      if (hasGrown) process.exitCode = 1;
    }
  }
  printTable(['', former.version, 'this build', 'ratio', ''], rows);
}
