import assert from 'node:assert/strict';
import { requireSoundTree } from '../../../../src/features/volume-data/restic/program/files-job.js';
import type { Restic, ResticRunOptions } from '../../../../src/features/volume-data/restic/program/restic.js';

/** `entries`: TYPE PATH, in the order of `restic ls`. */
function check(...entries: string[]): Promise<void> {
  const restic = {
    async run(_: string[], { onMessage }: ResticRunOptions) {
      for (const [type, path] of entries.map((entry) => entry.split(' '))) onMessage!({ type, path });
    },
    check() {},
    describe: String,
  };
  return requireSoundTree(restic as unknown as Restic, 'a1'.repeat(32), ['/v']);
}

describe('a snapshot that is to be restored', () => {
  it('is refused if a symbolic link has the name of another entry, in either order', async () => {
    await assert.rejects(check('symlink /v/a', 'dir /v/a', 'file /v/a/x'), /is invalid.* at \/v\/a$/);
    await assert.rejects(check('dir /v/a', 'file /v/a/x', 'symlink /v/a'), /is invalid.* at \/v\/a$/);
  });

  it('may have one name in two directories, and files whose names differ only in bytes that are not UTF-8', async () => {
    await assert.doesNotReject(check('dir /v/a', 'symlink /v/a/x', 'dir /v/b', 'dir /v/b/x'));
    await assert.doesNotReject(check('file /v/\uFFFD', 'file /v/\uFFFD'));
  });
});
