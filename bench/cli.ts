import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { packageRoot } from '../src/model/package-root.js';
import { DaemonProcess } from '../test/helpers/daemon-process.js';
import { freePort } from '../test/helpers/net.js';
import { endedChildrenSeconds, processSeconds } from './cpu-time.js';
import { median, printTable } from './figures.js';

const unplaceable = { Constraints: ['node.labels.nowhere==yes'] };

/** Time of the commands `shoal service ls` and `docker service ls` against one daemon, and what the daemon itself takes to start. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options: { rounds: { type: 'string', default: '20' } } });
  const rounds = Number(values.rounds);
  const directory = mkdtempSync(join(tmpdir(), 'shoal-bench-cli-'));
  const daemon = new DaemonProcess(directory, `127.0.0.1:${await freePort()}`);
  try {
    const starts: number[] = [];
    for (let round = 0; round < 5; round++) {
      await daemon.end('SIGTERM');
      await daemon.start();
      starts.push(processSeconds([daemon]));
    }
    await daemon.ok('POST', '/swarm/init', { ListenAddr: daemon.address, AdvertiseAddr: daemon.address });
    const TaskTemplate = { ContainerSpec: { Image: 'web' }, Placement: unplaceable };
    for (let at = 0; at < 10; at++) await daemon.ok('POST', '/services/create', { Name: `web${at}`, TaskTemplate });

    process.env.DOCKER_HOST = `unix://${daemon.socket}`;
    const program = join(packageRoot(), 'bin/shoal');
    const sides = [
      { name: 'docker service ls', command: ['docker'], figures: new CommandFigures(daemon) },
      { name: 'shoal service ls', command: [program], figures: new CommandFigures(daemon) },
    ];
    for (let round = 0; round < rounds; round++) {
      for (const { command, figures } of sides) figures.measure([...command, 'service', 'ls']);
    }
    const docker = sides[0]!.figures;
    printTable(
      ['', 'elapsed', 'processor', 'of that the daemon', 'ratio: elapsed', 'processor'],
      sides.map(({ name, figures }) => [
        name,
        ...[figures.elapsed_ms, figures.processor_ms, figures.daemon_ms].map((time_ms) => `${time_ms.toFixed(0)} ms`),
        (figures.elapsed_ms / docker.elapsed_ms).toFixed(2),
        (figures.processor_ms / docker.processor_ms).toFixed(2),
      ]),
    );
    console.log(`shoal daemon until its API answers: ${(median(starts) * 1000).toFixed(0)} ms of processor time`);
  } finally {
    await daemon.end('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Of one command, run again and again. */
class CommandFigures {
  private readonly elapsed: number[] = [];
  private command_s = 0;
  private daemon_s = 0;

  constructor(private readonly daemon: DaemonProcess) {}

  /** The median. */
  get elapsed_ms(): number {
    return median(this.elapsed);
  }

  /** Of the command and the daemon. The mean: one run takes only a few of the kernel's ticks. */
  get processor_ms(): number {
    return (this.command_s * 1000) / this.elapsed.length + this.daemon_ms;
  }

  get daemon_ms(): number {
    return (this.daemon_s * 1000) / this.elapsed.length;
  }

  measure([program = '', ...args]: readonly string[]): void {
    const [command_s, daemon_s] = [endedChildrenSeconds(), processSeconds([this.daemon])];
    const began_ms = performance.now();
    const { status, stderr } = spawnSync(program, args, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`${program} ${args.join(' ')}: ${stderr}`);
    this.elapsed.push(performance.now() - began_ms);
    this.command_s += endedChildrenSeconds() - command_s;
    this.daemon_s += processSeconds([this.daemon]) - daemon_s;
  }
}
