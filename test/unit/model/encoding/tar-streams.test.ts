import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import tar from 'tar-stream';
import { readTar } from '../../../../src/model/encoding/read-tar.js';
import { writeTar } from '../../../../src/model/encoding/write-tar.js';
import { archiveOf } from '../../../helpers/tar-archives.js';

const block_bytes = 512;

async function manyTurns(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) await setImmediate();
}

describe('reading a tar archive', () => {
  it('passes a directory whose header has a size', async () => {
    const pack = tar.pack();
    pack.entry({ name: 'd/', type: 'directory', size: 4096 });
    pack.finalize();
    const sized = await buffer(Readable.from(pack));
    const archive = Buffer.concat([sized.subarray(0, block_bytes), await archiveOf({ name: 'd/a', content: 'text' })]);
    const found: string[] = [];
    await readTar(Readable.from([archive]), async ({ name, size }, content) => {
      found.push(`${name} ${size} ${await buffer(content)}`);
    });
    assert.deepEqual(found, ['d/ 4096 ', 'd/a 4 text']);
  });

  it('throws the late error of the last file, also without an end marker', async () => {
    const content = Buffer.alloc(64 * 1024);
    const archive = (await archiveOf({ name: 'a', content })).subarray(0, block_bytes + content.length);
    const reading = readTar(Readable.from([archive]), async (_, stream) => {
      await buffer(stream);
      await manyTurns();
      throw new Error('the disk is full');
    });
    await assert.rejects(reading, /the disk is full/);
  });
});

describe('writing a tar archive', () => {
  for (const type of ['file', 'directory'] as const) {
    it(`waits for its reader, and stops when that goes away: ${type}`, async () => {
      let added = 0;
      const ended = Promise.withResolvers<void>();
      const archive = writeTar(async (add) => {
        try {
          for (; added < 50_000; added++) await add({ name: `${added}`, type });
        } finally {
          ended.resolve();
        }
      });
      await manyTurns();
      archive.destroy();
      await ended.promise;
      assert.ok(added < 1_000, `${added}`);
    });
  }

  it("ends with the writer's own error if a file cannot be read", async () => {
    const unreadable = new Readable({ read: () => unreadable.destroy(new Error('EIO')) });
    const archive = writeTar((add) =>
      add({ name: 'a', size: 1 }, unreadable).catch((error) => Promise.reject(new Error(`a: ${error.message}`))),
    );
    assert.equal((await once(archive, 'error'))[0].message, 'a: EIO');
  });
});
