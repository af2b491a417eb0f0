import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  assertSameTree,
  bashIn,
  describeTree,
  nodeAnHourAhead,
  nodeThatDies,
  useCopierFolders,
} from '../../../helpers/copier-trees.js';

const [KiB, MiB] = [1024, 1024 ** 2];

describe('the copier, with a base', () => {
  const newFolders = useCopierFolders();

  /** The base is a copy of what `script` makes in the source. */
  function withBase(script: string) {
    const folders = newFolders();
    const base = folders.make('base');
    bashIn(folders.source, `${script}; cp -a . ${base}/0`);
    /** `onCommand` sees each command on its way to the sender, and returns what arrives. Resolves with the bytes sent. */
    const copy = async (onCommand = (line: string) => line) => {
      const { transfer, sender } = folders.start({ base, sendWith: nodeAnHourAhead });
      const write = sender.stream.write.bind(sender.stream);
      sender.stream.write = (line: string) => write(onCommand(line));
      const { sent_bytes } = await transfer.pass({ isLast: false });
      await transfer.commit();
      assertSameTree(folders.target, folders.source);
      return sent_bytes;
    };
    return { ...folders, base, copy };
  }

  it('sends the changed blocks, and less than 0.5 % of the rest', async () => {
    const { source, state, copy } = withBase('mkdir d; head -c 100M /dev/urandom > d/table; ln d/table link');
    bashIn(source, 'head -c 1M /dev/urandom | dd of=link bs=1M seek=90 conv=notrunc status=none');
    const sent_bytes = await copy();
    assert.ok(sent_bytes > MiB && sent_bytes < 1.5 * MiB, `${sent_bytes} bytes were sent`);
    assert.deepEqual(readdirSync(state), ['complete']);
  });

  it('sends a block that is damaged in the base, although size and time are the same', async () => {
    const { source, base, copy } = withBase('head -c 1M /dev/urandom > table');
    bashIn(base, `echo damage 1<> 0/table; touch -r ${source}/table 0/table`);
    assert.ok((await copy()) < 16 * KiB);
  });

  it('sends everything if the base is gone', async () => {
    const { base, copy } = withBase('head -c 1M /dev/urandom > table');
    bashIn(base, 'rm -r 0');
    assert.ok((await copy()) > MiB);
  });

  it('follows no symbolic link in the base, and does not wait for a FIFO', async () => {
    const { source, base, copy } = withBase('mkdir d; for name in a b d/c; do head -c 1M /dev/urandom > $name; done');
    bashIn(`${base}/0`, `rm -r a b d; ln -s ${source}/a ${source}/d .; mkfifo b`);
    assert.ok((await copy()) > 3 * MiB);
  });

  it('keeps no differing block of the base when files change right after they were offered', async () => {
    const fill = 'for name in a b c d e; do head -c 100K /dev/urandom > $name; done';
    const { source, copy } = withBase(`${fill}; ln d link`);
    bashIn(source, fill);
    await copy((line) => {
      if (JSON.parse(line).do === 'pass')
        bashIn(source, 'fallocate -p -l 64K a; truncate -s 5000 b; truncate -s 1M b; mv c moved; rm d; ln e new');
      return line;
    });
  });

  const faults: Record<string, (line: string) => string> = {
    lost: () => '',
    repeated: (line) => line + line,
    changed: (line) => line.replace('"matches":"0"', '"matches":"1"'),
  };
  for (const [what, fault] of Object.entries(faults)) {
    it(`commits nothing if the list of matching blocks is ${what}`, async () => {
      const { source, state, copy } = withBase('echo old > file');
      bashIn(source, 'echo new > file');
      await assert.rejects(
        copy((line) => (JSON.parse(line).do === 'confirm' ? fault(line) : line)),
        /the list of matching blocks/,
      );
      assert.deepEqual(readdirSync(state), []);
    });
  }

  it('leaves the base as it is when the receiver dies, and starts from it again', async () => {
    const { source, target, state, base, start, copy } = withBase('head -c 8M /dev/urandom > table');
    const before = describeTree(base);
    bashIn(source, 'echo new 1<> table');
    const { transfer, close } = start({ base, receiveWith: nodeThatDies(10, join(target, 'table')) });
    await assert.rejects(transfer.pass({ isLast: false }), /the copier on node2/);
    await close();
    assert.deepEqual([describeTree(base), existsSync(join(state, 'complete'))], [before, false]);
    assert.ok((await copy()) < 64 * KiB);
  });
});
