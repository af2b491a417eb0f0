import { pause } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import { type DiskReserve, type DiskUsage, isReserveOff } from '../../model/node/disks.js';
import { findMount, parseMounts } from '../../model/node/mount-table.js';
import type { Runtime } from '../../model/runtime.js';
import type { Task } from '../../model/types.js';
import { hostPathOf } from '../../model/volume/directories.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import { findDiskShortage } from '../../worker/disk-watch.js';
import { resolveOnHost } from '../host-paths/inspect-path.js';

interface Options extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  reserve: DiskReserve;
  engineDirectory(): Promise<string | undefined>;
  readMountinfo(): Promise<string>;
  statfs(directory: string): Promise<DiskUsage>;
}

const interval_ms = 30_000;
/** A call to a network file system can hang, and the daemon could then not exit. */
const localTypes = /^(?:ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|exfat|ntfs3|tmpfs)$/;

/** Reports nearly full disks that hold the data of tasks. That of the engine is left to DiskWatch. */
export class DataDiskWatch {
  readonly #options: Options;
  readonly #tasks = new Map<string, Task>();
  readonly #stopping = new AbortController();
  #engineDirectory: string | undefined;
  /** What was low at the last check, by mount point. */
  #shortages = new Map<string, string>();

  constructor(options: Options) {
    this.#options = options;
    if (!isReserveOff(options.reserve)) void this.#watch();
  }

  add(task: Task): void {
    if (dataPathsOf(task, '').length > 0) this.#tasks.set(task.ID, task);
  }

  remove(taskID: string): void {
    this.#tasks.delete(taskID);
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #watch(): Promise<void> {
    const { clock, log } = this.#options;
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await this.#check().catch((error) => log.debug('data disks could not be checked', { reason: messageOf(error) }));
      await pause(clock, interval_ms, signal);
    }
  }

  async #check(): Promise<void> {
    const { statfs, reserve, limitations } = this.#options;
    const services = await this.#servicesByMountPoint();
    const shortages = new Map<string, string>();
    for (const point of [...services.keys()].sort()) {
      const usage = await statfs(point).catch(() => undefined);
      const lacks = usage && findDiskShortage(usage, reserve, (what) => this.#shortages.get(point) === what);
      if (lacks) shortages.set(point, lacks);
    }
    this.#shortages = shortages;
    const reason = [...shortages].map(([point, lacks]) => `${point} is low on ${lacks}`).join('; ');
    const affected = new Set([...shortages.keys()].flatMap((point) => services.get(point)!));
    limitations?.set('data-disk-low', reason, [...affected].sort());
  }

  async #servicesByMountPoint(): Promise<Map<string, string[]>> {
    const services = new Map<string, string[]>();
    if (this.#tasks.size === 0) return services;
    this.#engineDirectory ??= await this.#options.engineDirectory();
    const engineDirectory = this.#engineDirectory ?? '';
    const mounts = parseMounts(await this.#options.readMountinfo());
    const engineDevice = findMount(mounts, engineDirectory)?.device;
    const types = new Map(mounts.map(({ target, type }) => [target, type])); // a later mount hides an earlier one
    const unchecked = new Set([...types.keys()].filter((point) => !localTypes.test(types.get(point)!)));
    for (const task of this.#tasks.values()) {
      for (const path of dataPathsOf(task, engineDirectory)) {
        const mount = findMount(mounts, followLinks(path, unchecked));
        if (!mount || mount.device === engineDevice || !localTypes.test(mount.type)) continue;
        services.getOrInsert(mount.target, []).push(task.ServiceID);
      }
    }
    return services;
  }
}

/** The path stays as it is if it is missing or hidden, or leads through one of the `unchecked` mount points. */
function followLinks(path: string, unchecked: ReadonlySet<string>): string {
  try {
    return resolveOnHost('', path, unchecked) ?? path;
  } catch {
    return path;
  }
}

function dataPathsOf({ Spec }: Task, engineDirectory: string): string[] {
  const volumes = (Spec?.ContainerSpec?.Mounts ?? []).filter(
    (mount) => mount.Type === 'volume' && !mount.ReadOnly && hostPathOf(mount) === undefined,
  );
  return [
    ...hostMountsOf(Spec).flatMap(({ path, isWritable }) => (isWritable ? [path] : [])),
    ...volumes.map(({ Source }) => `${engineDirectory}/volumes/${Source}`),
  ];
}
