import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import type { DiskUsage } from '../../model/node/disks.js';
import type {
  ContainerUsage,
  EngineDisk,
  LoadReport,
  LoadRequest,
  NodeUsageReport,
  NodeUsageReportInit,
  NodeUsageRequest,
  TrafficTotals,
  UsageContainer,
} from '../../model/types.js';
import type { NodeTraffic } from '../../network/traffic/node-traffic.js';
import { unaryHandler } from '../../security/grpc-calls.js';
import { type TaskUsage, usageOfContainer } from './cgroup-usage.js';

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
/** A proxy that hangs must not hide the rest of the report, for which managers wait twice as long. */
const trafficTimeout_ms = 2_000;

export interface NodeUsageOptions {
  traffic: NodeTraffic;
  engineDisk: () => DiskUsage | undefined;
  /** For containers whose control groups this process does not see, as when it runs in a container itself. */
  usageFromEngine?: ((containerID: string) => Promise<TaskUsage | undefined>) | undefined;
  clock: Clock;
}

/** As `df` counts. File systems without a fixed size report no blocks. */
function toEngineDisk(usage: DiskUsage | undefined): EngineDisk | undefined {
  if (!usage?.blocks) return undefined;
  const { bsize, blocks, bavail, bfree = bavail } = usage;
  return { UsedBytes: (blocks - bfree) * bsize, TotalBytes: (blocks - bfree + bavail) * bsize };
}

/** Answers managers how busy this node is, and the containers and services that they name. */
export function nodeUsageHandlers({
  traffic,
  engineDisk,
  usageFromEngine = async () => undefined,
  clock,
}: NodeUsageOptions) {
  const readOne = async (container: UsageContainer): Promise<ContainerUsage[]> => {
    const usage = await usageOfContainer(container, usageFromEngine);
    return usage ? [{ ID: container.ID, CPUSeconds: usage.cpu_seconds, MemoryBytes: usage.memory_bytes }] : [];
  };
  const read = async (containers: readonly UsageContainer[]) => {
    const requested = containers.slice(0, containers_max).filter(({ ID, PID }) => ID !== '' && PID > 0);
    return (await Promise.all(requested.map(readOne))).flat();
  };
  const readTraffic = async () => {
    let totals: TrafficTotals | undefined;
    await waitAtMost(clock, trafficTimeout_ms, async (end) => {
      totals = await traffic.readTotals().catch(() => undefined);
      end();
    });
    return totals;
  };
  return {
    Read: unaryHandler<NodeUsageRequest, NodeUsageReportInit>(async (request) => {
      const Traffic = await readTraffic(); // first, so that CPU times are read right before the clock
      const Containers = await read(request.Containers);
      const Disk = toEngineDisk(engineDisk());
      return { Containers, ...readNodeUsage(), ...(Traffic && { Traffic }), ...(Disk && { Disk }) };
    }),
    ReadLoad: unaryHandler<LoadRequest, LoadReport>(async (request) => ({
      Containers: await read(request.Containers),
      Time: clock.monotonic() / 1000,
      MarksConnectionsOnly: true, // only managers of the previous release read it
      ...(await traffic.read(request)),
    })),
  };
}
