import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UsageContainer } from '../../model/types.js';

export interface TaskUsage {
  cpu_seconds: number;
  /** Without the cache that the kernel can drop. */
  memory_bytes: number;
}

/** The control groups of a process, by controller; '' is that of version 2. */
export type ControlGroups = ReadonlyMap<string, string>;

/** Undefined if the process is in another process ID namespace than this one, or has ended. `proc`: /proc. */
export function controlGroupsOf(pid: number, proc = '/proc'): ControlGroups | undefined {
  try {
    const lines = readFileSync(join(proc, String(pid), 'cgroup'), 'utf8')
      .trim()
      .split('\n');
    return new Map(
      lines.flatMap((line) => {
        const [, controllers = '', path = ''] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
        return controllers.split(',').map((controller): [string, string] => [controller, path]);
      }),
    );
  } catch {
    return undefined;
  }
}

/** What the kernel has counted for these groups; undefined where this process does not see them. `root`: /sys/fs/cgroup. */
export function readUsage(groups: ControlGroups, root = '/sys/fs/cgroup'): TaskUsage | undefined {
  const read = (...path: string[]) => readFileSync(join(root, ...path), 'utf8');
  const field = (text: string, name: string) => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
  const [cpu, memory, unified] = ['cpuacct', 'memory', ''].map((name) => groups.get(name));
  try {
    if (cpu !== undefined && memory !== undefined) {
      const used_bytes = Number(read('memory', memory, 'memory.usage_in_bytes'));
      const cache_bytes = field(read('memory', memory, 'memory.stat'), 'total_inactive_file');
      const cpu_seconds = Number(read('cpuacct', cpu, 'cpuacct.usage')) / 1e9;
      return { cpu_seconds, memory_bytes: Math.max(0, used_bytes - cache_bytes) };
    }
    // The root group is not a container's: this process does not see the real path.
    if (unified === undefined || unified === '/' || unified.startsWith('/..')) return undefined;
    const used_bytes = Number(read(unified, 'memory.current'));
    const cache_bytes = field(read(unified, 'memory.stat'), 'inactive_file');
    const cpu_seconds = field(read(unified, 'cpu.stat'), 'usage_usec') / 1e6;
    return { cpu_seconds, memory_bytes: Math.max(0, used_bytes - cache_bytes) };
  } catch {
    return undefined;
  }
}

/** The file with the CPU time of all processes of a container, also of those in groups that it has made itself. Its text changes whenever one runs. */
export function cpuTimeFile(groups: ControlGroups, containerID: string, root = '/sys/fs/cgroup'): string | undefined {
  const [controller, file] = groups.has('cpuacct') ? ['cpuacct', 'cpuacct.usage'] : ['', 'cpu.stat'];
  const names = groups.get(controller)?.split('/') ?? [];
  const at = names.findIndex((name) => name.includes(containerID));
  return at < 0 ? undefined : join(root, controller, ...names.slice(0, at + 1), file);
}

/**
 * What a container uses: from its control groups, which takes no time, or from the engine, which takes a second, where this process does not see them (in
 * a container without the machine's process IDs). Undefined if neither knows.
 */
export async function usageOfContainer(
  { ID, PID }: UsageContainer,
  fromEngine: (id: string) => Promise<TaskUsage | undefined>,
): Promise<TaskUsage | undefined> {
  const groups = controlGroupsOf(PID);
  // Without the container's id in its path it is another process with this number.
  const isSeen = groups !== undefined && [...groups.values()].some((path) => path.includes(ID));
  return (isSeen ? readUsage(groups) : undefined) ?? fromEngine(ID).catch(() => undefined);
}
