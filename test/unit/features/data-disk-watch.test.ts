import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import winston from 'winston';
import { DataDiskWatch } from '../../../src/features/disk-usage/data-disk-watch.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { defaultDiskReserve, parseDiskReserve } from '../../../src/model/node/disks.js';
import { NodeLimitations } from '../../../src/model/node/node-limitations.js';
import { ManualClock } from '../../helpers/manual-clock.js';

const mountinfo = `1 0 8:1 / / rw - ext4 /dev/sda1 rw
2 1 8:2 / /engine/volumes rw shared:1 - xfs /dev/sdb rw
3 1 8:3 / /mnt/photos rw - ext4 /dev/sdc rw
4 1 0:9 / /mnt/nas rw - nfs4 nas:/ rw
`;

/** A service for each source. All disks have the same free space. */
function watching(sources: Record<string, string>, reserve = defaultDiskReserve, moreMounts = '') {
  const clock = new ManualClock();
  const limitations = new NodeLimitations(clock);
  let bavail = 0;
  const watch = new DataDiskWatch({
    clock,
    limitations,
    reserve,
    log: winston.createLogger({ silent: true }),
    engineDirectory: async () => '/engine',
    readMountinfo: async () => mountinfo + moreMounts,
    statfs: async () => ({ bsize: 2 ** 20, blocks: 100_000, bavail, files: 0, ffree: 0 }),
  });
  for (const [ID, text] of Object.entries(sources)) {
    const [Source = '', mode] = text.split(':');
    const mount = { Type: Source.startsWith('/') ? 'bind' : 'volume', Source, Target: '/d', ReadOnly: mode === 'ro' };
    watch.add(complete('Task', { ID, ServiceID: ID, Spec: { ContainerSpec: { Mounts: [mount] } } }));
  }
  async function reportAt(free_MiB: number) {
    bavail = free_MiB;
    await clock.advance(60_000);
    return limitations.list().map(({ Reason, Subjects }) => `${Reason}: ${Subjects}`)[0];
  }
  return { watch, reportAt };
}

describe('a separate disk with the data of tasks', () => {
  it('is reported with its services from when it is nearly full until it clearly has room', async () => {
    const { reportAt } = watching({ db: 'data', album: '/mnt/photos/all' });
    const low = '/engine/volumes is low on space; /mnt/photos is low on space: album,db';
    assert.equal(await reportAt(600), undefined);
    assert.equal(await reportAt(500), low);
    assert.equal(await reportAt(600), low);
    assert.equal(await reportAt(700), undefined);
  });

  it('is reported only while a task writes to it, and not on a network file system or the disk of the engine', async () => {
    const { watch, reportAt } = watching({ a: '/mnt/photos', b: 'data:ro', c: '/mnt/nas/c', d: '/srv/d' });
    assert.equal(await reportAt(0), '/mnt/photos is low on space: a');
    watch.remove('a');
    assert.equal(await reportAt(0), undefined);
  });

  it('is found behind a symbolic link, unless reading that link could hang', async () => {
    const top = realpathSync(mkdtempSync(`${tmpdir()}/data-disk-`));
    try {
      for (const name of ['disk', 'nas']) mkdirSync(`${top}/${name}`);
      for (const name of ['link', 'nas/link']) symlinkSync(`${top}/disk`, `${top}/${name}`);
      const mounts = `5 1 8:4 / ${top}/disk rw - ext4 /dev/sdd rw\n6 1 0:8 / ${top}/nas rw - nfs4 nas:/ rw`;
      const { reportAt } = watching({ a: `${top}/link`, b: `${top}/nas/link` }, defaultDiskReserve, mounts);
      assert.equal(await reportAt(0), `${top}/disk is low on space: a`);
    } finally {
      rmSync(top, { recursive: true });
    }
  });

  it('is not reported with --min-free-disk 0', async () => {
    assert.equal(await watching({ db: 'data' }, parseDiskReserve('0')).reportAt(0), undefined);
  });
});
