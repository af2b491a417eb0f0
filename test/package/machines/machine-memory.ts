import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HostLayout } from '../../../src/lab/layout.js';
import { eventually } from '../../helpers/eventually.js';

const sample_ms = 50;

/** `commands` is the group that commands join: with version 2, only a leaf can have processes. */
const cgroup = existsSync('/sys/fs/cgroup/cgroup.controllers')
  ? {
      root: '/sys/fs/cgroup',
      commands: 'commands',
      limit: 'memory.max',
      swap: 'memory.swap.max',
      events: 'memory.events',
      anonymous: 'anon',
      mapped: 'file_mapped',
    }
  : {
      root: '/sys/fs/cgroup/memory',
      commands: '',
      limit: 'memory.limit_in_bytes',
      swap: 'memory.swappiness',
      events: 'memory.oom_control',
      anonymous: 'rss',
      mapped: 'mapped_file',
    };

/** A memory limit without swap for all processes of a machine, with their page cache and kernel objects. */
export class MachineMemory {
  /** The highest samples of anonymous and shared memory. The kernel's own peak includes the page cache, which fills any limit. */
  readonly peak_bytes = { unreclaimable: 0, withMappedFiles: 0 };
  readonly #directory: string;
  readonly #sampling: NodeJS.Timeout;

  constructor(host: HostLayout, limit_bytes: number) {
    this.#directory = join(cgroup.root, host.cgroupParent);
    mkdirSync(this.#directory);
    writeFileSync(join(this.#directory, cgroup.limit), String(limit_bytes));
    writeFileSync(join(this.#directory, cgroup.swap), '0');
    this.#sampling = setInterval(() => this.#sample(), sample_ms).unref();
  }

  /** Runs the command that follows it within the limit. */
  get commandPrefix(): string[] {
    const script = 'mkdir -p "$0" && echo $$ >"$0/cgroup.procs" && exec "$@"';
    return ['sh', '-c', script, join(this.#directory, cgroup.commands)];
  }

  get oomKills(): number {
    return this.#read(cgroup.events, 'oom_kill');
  }

  /** Call it after the machine's removal, which removes a group of version 2 too. */
  async remove(): Promise<void> {
    clearInterval(this.#sampling);
    if (existsSync(this.#directory)) await eventually(() => void rmdirSync(this.#directory));
  }

  #sample(): void {
    if (!existsSync(this.#directory)) return;
    const peak = this.peak_bytes;
    const bytes = this.#read('memory.stat', cgroup.anonymous) + this.#read('memory.stat', 'shmem');
    peak.unreclaimable = Math.max(peak.unreclaimable, bytes);
    peak.withMappedFiles = Math.max(peak.withMappedFiles, bytes + this.#read('memory.stat', cgroup.mapped));
  }

  #read(file: string, field: string): number {
    return Number(new RegExp(`^${field} (\\d+)$`, 'm').exec(readFileSync(join(this.#directory, file), 'utf8'))?.[1]);
  }
}
