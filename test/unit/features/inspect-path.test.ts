import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fingerprintOf } from '../../../src/features/host-paths/fingerprint.js';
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

  it('gives equal fingerprints only to small directories with the same files', () => {
    const fingerprint = (name: string, text: string) => {
      const path = mkdtempSync(join(root, 'copy-'));
      mkdirSync(join(path, 'below'));
      writeFileSync(join(path, 'below', name), text);
      return fingerprintOf(path, new Set());
    };
    assert.equal(fingerprint('a', '1'), fingerprint('a', '1'));
    const large = 'x'.repeat(5_000_000);
    const different = [
      ['a', '1'],
      ['a', '2'],
      ['b', '1'],
      ['a', large],
      ['a', large],
    ] as const;
    assert.equal(new Set(different.map(([name, text]) => fingerprint(name, text))).size, different.length);
  });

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
