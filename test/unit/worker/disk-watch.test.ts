import assert from 'node:assert/strict';
import winston from 'winston';
import { hasReadOnlyFileSystem } from '../../../src/daemon/host/read-only-disk.js';
import { complete } from '../../../src/model/encoding/codec.js';
import {
  type DiskReserve,
  type DiskUsage,
  defaultDiskReserve,
  parseDiskReserve,
} from '../../../src/model/node/disks.js';
import { NodeLimitations } from '../../../src/model/node/node-limitations.js';
import { reason } from '../../../src/model/reasons/reasons.js';
import { DiskWatch } from '../../../src/worker/disk-watch.js';
import { limitationLines } from '../../helpers/limitations.js';
import { ManualClock } from '../../helpers/manual-clock.js';

const disk = (size_MiB: number, free_MiB: number, files = 1e6, ffree = files): DiskUsage => ({
  bsize: 1024 ** 2,
  blocks: size_MiB,
  bavail: free_MiB,
  files,
  ffree,
});

async function watching(engine: DiskUsage | undefined, reserve: DiskReserve = defaultDiskReserve, relieves = false) {
  const clock = new ManualClock();
  const disks = new Map([
    ['/engine', engine],
    ['/state', disk(10_000, 5_000)],
  ]);
  const reported: string[] = [];
  /** Those that are `hidden` show only at a closer look. */
  const readOnly = new Map<string, 'plain' | 'hidden'>();
  const found = () => watch.shortages.map(({ Use, Lacks }) => `${Use} ${Lacks}`).join();
  const limitations = new NodeLimitations(clock);
  /** The minutes at which space was to be freed. */
  const reliefs: number[] = [];
  const began_ms = clock.monotonic();
  const relieve = async () => `logs ${reliefs.push(Math.floor((clock.monotonic() - began_ms) / 60_000))}`;
  const releases = { count: 0 };
  const watch = new DiskWatch({
    releaseReserve: () => void releases.count++,
    ...(relieves && { relieve }),
    limitations,
    reserve,
    stateDirectory: '/state',
    engineDirectory: () => '/engine',
    statfs: async (directory) => disks.get(directory) ?? Promise.reject(new Error('ENOENT')),
    isReadOnly: async (directory, isSuspected) =>
      isSuspected ? readOnly.has(directory) : readOnly.get(directory) === 'plain',
    onChange: () => reported.push(found()),
    clock,
    log: winston.createLogger({ silent: true }),
  });
  await watch.refresh();
  const fail = (code: 'create-failed' | 'image-unavailable', Err = '') =>
    watch.recordStatus(complete('TaskStatus', { Err, Reasons: [reason(code, { image: '' }), reason('no-space', {})] }));
  return { clock, disks, readOnly, reported, found, fail, watch, limitations, reliefs, releases };
}

describe('the disks of a node', () => {
  it('give the reserve to a container, but neither to an image nor while its own disk has room', async () => {
    const { disks, fail, watch, releases } = await watching(disk(10_000, 0));
    fail('create-failed');
    disks.set('/state', disk(10_000, 0));
    await watch.refresh();
    fail('image-unavailable');
    assert.equal(releases.count, 0);
    fail('create-failed');
    assert.equal(releases.count, 1);
  });

  it('give the reserve to a container also with --min-free-disk 0', async () => {
    const { disks, fail, watch, releases } = await watching(disk(10_000, 0), { bytes: 0, share: 1 });
    disks.set('/state', disk(10_000, 0));
    await watch.refresh();
    fail('create-failed');
    assert.equal(releases.count, 1);
  });

  for (const [what, usage, expected, limit] of [
    ['a large one that is 99 % full', disk(100_000, 1_000), ''],
    ['a large one with 400 MiB', disk(100_000, 400), 'engine space'],
    ['a small one that is 90 % full', disk(200, 20), ''],
    ['a small one that is 96 % full', disk(200, 8), 'engine space'],
    ['one with few inodes', disk(100_000, 50_000, 1e6, 9_000), 'engine inodes'],
    ['one that counts neither blocks nor inodes', disk(0, 0, 0), ''],
    ['one that cannot be seen', undefined, ''],
    ['one below the owner’s size', disk(100_000, 1_000), 'engine space', '2g'],
    ['one below the owner’s percentage', disk(100_000, 9_000), 'engine space', '10%'],
    ['a full one without a limit', disk(100_000, 0, 1e6, 0), '', '0'],
  ] as const) {
    it(`${what}: ${expected || 'no shortage'}`, async () => {
      assert.equal((await watching(usage, limit && parseDiskReserve(limit))).found(), expected);
    });
  }

  it("are a limitation of the node while the engine's cannot be seen", async () => {
    const { clock, disks, limitations } = await watching(undefined);
    assert.deepEqual(limitationLines(limitations), ['disk-not-monitored: ENOENT']);
    disks.set('/engine', disk(200, 100));
    await clock.advance(5_000);
    assert.deepEqual(limitations.list(), []);
  });

  it('have no limit that is neither a size nor a percentage', () => {
    for (const text of ['100%', '-1%', '%', 'much', '']) assert.throws(() => parseDiskReserve(text), /size|percentage/);
  });

  it('are reported once when they run low, and once when there is clearly room again', async () => {
    const { clock, disks, reported, watch } = await watching(disk(100_000, 600));
    for (const free of [500, 520, 500, 600, 700, 600]) {
      disks.set('/engine', disk(100_000, free));
      await clock.advance(5_000);
    }
    disks.set('/state', disk(10_000, 0));
    await clock.advance(5_000);
    assert.deepEqual(reported, ['engine space', '', 'state space']);
    watch.stop();
    assert.equal(clock.waiting, 0);
  });

  it('are looked at as soon as a task finds no space', async () => {
    const { clock, disks, reported, fail } = await watching(disk(100_000, 600));
    disks.set('/engine', disk(100_000, 0));
    fail('create-failed');
    await clock.advance(1);
    assert.deepEqual(reported, ['engine space']);
    disks.set('/engine', disk(100_000, 5_000));
    await clock.advance(5_000);
    assert.deepEqual(reported, ['engine space', '']);
  });

  it('are reported while they are read-only, but not for a task whose own mount is', async () => {
    const { clock, readOnly, reported, watch } = await watching(disk(100_000, 5_000));
    const failToWrite = () => watch.recordStatus(complete('TaskStatus', { Err: 'mkdir /a: read-only file system' }));
    failToWrite();
    await clock.advance(5_000);
    assert.deepEqual(reported, []);
    readOnly.set('/engine', 'hidden');
    failToWrite();
    await clock.advance(20_000);
    assert.deepEqual(reported, ['engine read-only']);
    readOnly.clear();
    readOnly.set('/state', 'plain');
    await clock.advance(5_000);
    assert.deepEqual(reported, ['engine read-only', 'state read-only']);
  });

  it('are freed and measured at once when they are low, and then ever more rarely', async () => {
    const { clock, disks, reliefs, watch } = await watching(disk(100_000, 400), defaultDiskReserve, true);
    await clock.advance(8 * 60_000);
    assert.deepEqual([reliefs, watch.shortages[0]?.Consumers], [[0, 1, 3, 7], 'logs 4']);
    disks.set('/engine', disk(100_000, 50_000));
    await clock.advance(12 * 60_000);
    disks.set('/engine', disk(100_000, 400));
    await clock.advance(10_000);
    assert.deepEqual(reliefs.slice(4), [20]);
  });

  it('are read-only by the options of their file system, not of a mount of it', () => {
    const mounts = [
      '1 0 8:1 / / ro,relatime - squashfs /dev/sda1 ro',
      '2 1 8:2 / /var ro,relatime shared:1 - ext4 /dev/sda2 rw,errors=remount-ro',
      '3 2 8:3 / /var/my\\040disk rw - ext4 /dev/sda3 rw,errors=remount-ro,emergency_ro',
      '4 2 8:4 / /var/lib rw - ext4 /dev/sda4 ro',
      '5 1 8:5 / /srv ro - ext4 /dev/sda5 ro',
      '6 5 8:6 / /srv rw - xfs /dev/sda6 rw',
      '',
    ].join('\n');
    const paths = ['/opt', '/var/docker', '/var/my disk', '/var/lib/docker', '/var/library', '/srv/docker'];
    assert.deepEqual(
      paths.filter((path) => hasReadOnlyFileSystem(mounts, path)),
      ['/opt', '/var/my disk', '/var/lib/docker'],
    );
  });

  it('count as full for a minute when no container fits, but not for a large image or a small volume', async () => {
    const { clock, reported, fail } = await watching(undefined);
    fail('image-unavailable');
    fail('create-failed', 'write /var/lib/docker/volumes/small/_data/a: no space left on device');
    await clock.advance(1);
    assert.deepEqual(reported, []);
    fail('create-failed');
    await clock.advance(55_000);
    assert.deepEqual(reported, ['engine writes']);
    await clock.advance(10_000);
    assert.deepEqual(reported, ['engine writes', '']);
  });
});
