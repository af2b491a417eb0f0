import { statfsSync } from 'node:fs';
import { diskSpaceOf } from '../../../model/node/disks.js';
import { inheritedReserve } from '../../../worker/helper-containers/reserve-variable.js';
import { CopierRefusal, type DaemonLink } from './daemon-link.js';
import { pathOfPinned, statusOfOpen, syncFileSystem } from './system-calls.js';

/** At most twice as much waits in memory: another program's fsync, such as Raft's, may have to wait for it. */
const flushEvery_bytes = 64 * 1024 ** 2;
const checkEvery_bytes = 4 * 1024 ** 2;

/** The file systems that the receiver writes to: their room, and getting the data onto them. */
export class TargetDisks {
  private readonly disks = new Map<number, { fd: number; roots: number[] }>();
  private unflushed_bytes = 0;
  private unchecked_bytes = 0;
  private flushing: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly link: DaemonLink,
    roots: readonly number[],
  ) {
    for (const [position, fd] of roots.entries()) {
      const { device } = statusOfOpen(fd);
      this.disks.set(device, { fd, roots: [...(this.disks.get(device)?.roots ?? []), position] });
    }
  }

  /** Throws unless the roots can grow by that much. */
  expect(growth: readonly { bytes: number; files: number }[]): void {
    for (const { fd, roots } of this.disks.values()) {
      const sum = (of: 'bytes' | 'files') => roots.reduce((total, root) => total + (growth[root]?.[of] ?? 0), 0);
      const room = roomOn(fd);
      if (sum('bytes') > Math.max(0, room.free_bytes - room.reserve_bytes)) {
        const { free_bytes, reserve_bytes } = room;
        throw new CopierRefusal({ is: 'no-room', needed_bytes: sum('bytes'), free_bytes, reserve_bytes });
      }
      if (sum('files') > room.files)
        throw new CopierRefusal({ is: 'no-inodes', needed: sum('files'), free: room.files });
    }
  }

  wrote(bytes: number): void {
    this.unflushed_bytes += bytes;
    this.unchecked_bytes += bytes;
  }

  /** Throws once the reserve is touched: the volumes may have grown, and others write too. */
  checkReserve(): void {
    if (this.unchecked_bytes < checkEvery_bytes) return;
    this.unchecked_bytes = 0;
    for (const { fd } of this.disks.values()) {
      const { free_bytes, reserve_bytes } = roomOn(fd);
      if (free_bytes < reserve_bytes) throw new CopierRefusal({ is: 'full' });
    }
  }

  get isFlushDue(): boolean {
    return this.unflushed_bytes >= flushEvery_bytes;
  }

  /** Waits only for the flush before. */
  async startFlush(): Promise<void> {
    await this.link.during(this.flushing);
    this.unflushed_bytes = 0;
    this.flushing = Promise.all([...this.disks.values()].map(({ fd }) => syncFileSystem(fd)));
    this.flushing.catch(() => {}); // the next one throws it
  }

  async flush(): Promise<void> {
    await this.startFlush();
    await this.link.during(this.flushing);
  }
}

function roomOn(fd: number) {
  const usage = statfsSync(pathOfPinned(fd));
  return {
    ...diskSpaceOf(usage, inheritedReserve()),
    files: usage.files === 0 ? Number.POSITIVE_INFINITY : usage.ffree, // btrfs has no limit
  };
}
