import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { disksOf } from '../../../../src/features/volume-data/restic/program/own-disk.js';

describe('the disks of a file system', () => {
  it('are those below its partition or logical volume', () => {
    const root = realpathSync(mkdtempSync(join(tmpdir(), 'shoal-sysfs-')));
    try {
      for (const path of ['sda/sda1', 'sda/sda2', 'sdb/slaves', 'dm-0/slaves'])
        mkdirSync(join(root, path), { recursive: true });
      for (const path of ['sda/sda1', 'sda/sda2']) writeFileSync(join(root, path, 'partition'), '');
      for (const part of ['sda/sda2', 'sdb']) symlinkSync(join(root, part), join(root, 'dm-0/slaves', basename(part)));
      const disks = (device: string) => disksOf(join(root, device)).map((path) => basename(path));
      assert.deepEqual(['sda/sda1', 'dm-0', '0:42'].map(disks), [['sda'], ['sda', 'sdb'], ['0:42']]);
    } finally {
      rmSync(root, { recursive: true });
    }
  });
});
