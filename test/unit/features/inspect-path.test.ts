import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspectPath, sharedMountPoints } from '../../../src/features/host-paths/inspect-path.js';

describe("a node's inspection of a host path", () => {
  let root: string;
  before(() => {
    root = mkdtempSync(join(tmpdir(), 'shoal-host-'));
    for (const path of ['srv/app', 'disk/lost+found']) mkdirSync(join(root, path), { recursive: true });
    const files = { conf: 'a=1', db: 'SQLite format 3\0', acme: '', tool: '\x7fELF\0' };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(root, 'srv/app', name), text);
    const links = { absolute: '/srv/app', up: '../../../srv', loop: 'loop', share: '/my nas/photos' };
    for (const [name, target] of Object.entries(links)) symlinkSync(target, join(root, name));
  });
  after(() => rmSync(root, { recursive: true }));

  const expected = {
    directory: ['/srv/app', '/absolute', '/up/app'],
    empty: ['/disk'],
    file: ['/absolute/conf', '/srv/app/tool'],
    'data-file': ['/srv/app/db', '/srv/app/acme'],
    missing: ['/etc', '/srv/app/conf/below'],
    shared: ['/share', '/ceph/db', '/gluster'],
    unknown: ['/loop'],
  };
  for (const [kind, paths] of Object.entries(expected)) {
    it(`reports "${kind}" for ${paths.join(', ')}`, () => {
      const mounts = ['my\\040nas nfs4', 'ceph ceph', 'gluster fuse.glusterfs', 'disk nfs', 'disk ext4'].map((one) => {
        const [point, type] = one.split(' ');
        return `36 35 0:50 / ${root}/${point} rw,relatime master:1 - ${type} server:/export rw\n`;
      });
      for (const path of paths) assert.equal(inspectPath(root, path, sharedMountPoints(mounts.join(''))), kind, path);
    });
  }
});
