import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../model/async/clock.js';
import type {
  ContainerUsage,
  LoadReport,
  LoadRequest,
  NodeUsageReport,
  NodeUsageReportInit,
  NodeUsageRequest,
  UsageContainer,
} from '../../model/types.js';
import type { NodeTraffic } from '../../network/traffic/node-traffic.js';
import { unaryHandler } from '../../security/grpc-calls.js';
import { type ControlGroups, controlGroupsOf, readUsage, type TaskUsage } from './cgroup-usage.js';

const ticksPerSecond = 100; // USER_HZ, the same on all architectures that Node.js runs on

/** How busy all processors were since the node started, and its memory. `proc`: /proc. */
export function readNodeUsage(proc = '/proc'): Omit<NodeUsageReport, 'Containers'> {
  const read = (name: string) => readFileSync(join(proc, name), 'utf8');
  const stat = read('stat');
  // user nice system idle iowait irq softirq steal; what guests use is in the first two
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0, steal = 0] = (/^cpu +(.*)$/m.exec(stat)?.[1] ?? '')
    .split(' ')
    .map(Number);
  const memory = read('meminfo');
  const kibibytes = (name: string) => Number(new RegExp(`^${name}: +(\\d+)`, 'm').exec(memory)?.[1] ?? 0);
  return {
    Time: Number(read('uptime').split(' ', 1)[0]),
    CPUSeconds: (user + nice + system + irq + softirq + steal) / ticksPerSecond,
    CPUs: stat.match(/^cpu\d/gm)?.length ?? 1,
    MemoryBytes: (kibibytes('MemTotal') - kibibytes('MemAvailable')) * 1024,
    MemoryTotal: kibibytes('MemTotal') * 1024,
  };
}

const containers_max = 1_000;

/** Reads the control groups of containers, and remembers those of the last call. Undefined for one that this process does not see. */
function containerUsageReader() {
  let known = new Map<string, ControlGroups | undefined>();
  const groupsOf = (id: string, pid: number) => {
    const groups = known.has(id) ? known.get(id) : controlGroupsOf(pid);
    // Without the container's id in its path it is another process with this number.
    return [...(groups?.values() ?? [])].some((path) => path.includes(id)) ? groups : undefined;
  };
  return (containers: readonly UsageContainer[]) => {
    const requested = containers.slice(0, containers_max).filter(({ ID, PID }) => ID !== '' && PID > 0);
    known = new Map(requested.map(({ ID, PID }) => [ID, groupsOf(ID, PID)]));
    return [...known].map(([ID, groups]) => ({ ID, usage: groups && readUsage(groups) }));
  };
}

function reportedUsage({ ID, usage }: { ID: string; usage: TaskUsage | undefined }): ContainerUsage[] {
  return usage ? [{ ID, CPUSeconds: usage.cpu_seconds, MemoryBytes: usage.memory_bytes }] : [];
}

export interface NodeUsageOptions {
  traffic: NodeTraffic;
  /** For containers whose control groups this process does not see, as when it runs in a container itself. */
  usageFromEngine?: ((containerID: string) => Promise<TaskUsage | undefined>) | undefined;
  clock: Clock;
}

/** Answers managers how busy this node is, and the containers and services that they name. */
export function nodeUsageHandlers({ traffic, usageFromEngine, clock }: NodeUsageOptions) {
  const [readShown, readMeasured] = [containerUsageReader(), containerUsageReader()];
  return {
    Read: unaryHandler<NodeUsageRequest, NodeUsageReportInit>(async ({ Containers }) => ({
      ...readNodeUsage(),
      Containers: readShown(Containers).flatMap(reportedUsage),
    })),
    ReadLoad: unaryHandler<LoadRequest, LoadReport>(async (request) => {
      const containers = await Promise.all(
        readMeasured(request.Containers).map(async ({ ID, usage }) => ({
          ID,
          usage: usage ?? (await usageFromEngine?.(ID).catch(() => undefined)),
        })),
      );
      return {
        Time: clock.monotonic() / 1000,
        Containers: containers.flatMap(reportedUsage),
        ...(await traffic.read(request)),
      };
    }),
  };
}
