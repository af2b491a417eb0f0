import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Lab } from '../src/lab/lab.js';
import { packageRoot } from '../src/model/package-root.js';
import { docker, formCluster, shoalOutput } from '../test/helpers/lab.js';
import { median, printTable } from './figures.js';

const warmUpRounds = 3;

/** `shoal exec` against `docker exec`, both through a manager into a task on another node. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options: { rounds: { type: 'string', default: '30' } } });
  const lab = await Lab.up({ name: 'bexe', hosts: 2, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  try {
    await formCluster(lab, 1);
    const manager = lab.hosts[0]!;
    await shoalOutput(
      manager,
      'service',
      'create',
      '--name',
      'web',
      '--constraint',
      'node.role==worker',
      'shoal/web:1',
    );
    const container = (await docker(lab.hosts[1]!, 'engine', 'ps', '-q', '--filter', 'name=web.1')).stdout.trim();
    const sides = [
      { name: 'docker exec', program: 'docker', target: container },
      { name: 'shoal exec', program: join(packageRoot(), 'bin/shoal'), target: 'web' },
    ].map((side) => ({ ...side, samples: [] as number[][] }));
    for (let round = -warmUpRounds; round < Number(values.rounds); round++) {
      for (const { program, target, samples } of sides) {
        const sample = await measure(program, ['-H', `unix://${manager.apiSocket}`, 'exec', target, 'echo', 'ready']);
        if (round >= 0) samples.push(sample);
      }
    }
    const medians = sides.map(({ samples }) => [0, 1].map((at) => median(samples.map((sample) => sample[at]!))));
    printTable(
      ['', 'first output', 'ratio', 'exit', 'ratio'],
      sides.map(({ name }, side) => [
        name,
        ...medians[side]!.flatMap((time_ms, at) => [
          `${time_ms.toFixed(0)} ms`,
          (time_ms / medians[0]![at]!).toFixed(2),
        ]),
      ]),
    );
  } finally {
    await lab.down();
  }
}

/** Milliseconds until the first output, and until the end. */
async function measure(program: string, args: string[]): Promise<number[]> {
  const began_ms = performance.now();
  // With this variable, which few users have, Node.js 20 parses all root certificates before it runs anything.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined };
  const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  let output_ms = Number.NaN;
  child.stdout.once('data', () => (output_ms = performance.now() - began_ms));
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`${program} ${args.join(' ')}: exit code ${code}`);
  return [output_ms, performance.now() - began_ms];
}
