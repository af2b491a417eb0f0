import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { mock } from 'node:test';

/** Runs `action` with a growing list of the inodes that this process syncs. Meanwhile, syncs do not reach the disk. */
export async function recordingSyncs(action: (inodes: readonly number[]) => Promise<void>): Promise<void> {
  const handle = await open(tmpdir());
  await handle.close();
  const inodes: number[] = [];
  const sync = mock.method(Object.getPrototypeOf(handle), 'sync', async function (this: FileHandle) {
    inodes.push((await this.stat()).ino);
  });
  await action(inodes).finally(() => sync.mock.restore());
}
