import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { PassProgress } from '../../../../src/features/volume-data/machine/volume-machine.js';
import { parseDiskReserve } from '../../../../src/model/node/disks.js';
import { reserveVariable } from '../../../../src/worker/helper-containers/reserve-variable.js';
import { assertSameTree, bashIn, nodeAnHourAhead, useCopierFolders } from '../../../helpers/copier-trees.js';

const mebibyte = 1024 ** 2;
const [early, last] = [{ isLast: false }, { isLast: true }];
const bytesReadBy = (pid?: number) => Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);

describe('the copier', () => {
  const newFolders = useCopierFolders();

  it('brings every kind of file of several volumes, and calls the copy complete only after the commit', async () => {
    const { source, target, state, make, start } = newFolders();
    const [second, secondTarget] = [make('second'), make('second-target')];
    bashIn(
      source,
      `mkdir shared; setfacl -d -m u:5:rwx shared; echo a > plain; mv plain shared/
       echo b > program; chown 7:8 program; chmod 6755 program; setcap cap_net_raw+ep program
       ln program shared/link; ln -s /absent $'\\xff'; chown -h 3:4 $'\\xff'; setfattr -h -n trusted.a -v 1 $'\\xff'
       mkfifo fifo; mknod device c 1 3; python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("socket")'
       chown 999:999 .; chmod 2710 .; setfattr -n user.root -v 0x00 .; touch -d @1000.000000001 . program`,
    );
    bashIn(second, 'echo c > other');
    bashIn(target, 'mkdir -p left/over; echo d > left/over/file; setfattr -n user.old -v 1 .');

    const { transfer, sender, receiver, close } = start({}, [source, second], [target, secondTarget]);
    await transfer.pass(last);
    assert.deepEqual(readdirSync(state), []);
    await transfer.commit();
    assert.deepEqual(readdirSync(state), ['complete']);
    assertSameTree(target, source);
    assertSameTree(secondTarget, second);
    await close();
    assert.deepEqual([await sender.ended, await receiver.ended], [0, 0]);
  });

  it('sends only the blocks that have changed, and reads only the files that have', async () => {
    const { source, target, start } = newFolders();
    bashIn(source, 'head -c 8M /dev/urandom > still; head -c 2M /dev/urandom > busy');
    const { transfer, sender } = start({ sendWith: nodeAnHourAhead });
    const seen: PassProgress[] = [];
    const first = await transfer.pass({ ...early, onProgress: (progress) => seen.push(progress) });
    assert.deepEqual([seen[0]?.done_bytes, seen[0]?.total_bytes], [0, 10 * mebibyte]);
    assert.deepEqual([first.done_bytes, Math.floor(first.sent_bytes / mebibyte)], [10 * mebibyte, 10]);

    // Size and time of modification stay as they were.
    bashIn(source, 'touch -r busy ../time; echo 12345678 | dd of=busy bs=1 seek=900000 conv=notrunc status=none');
    bashIn(source, 'touch -r ../time busy');
    const readBefore = bytesReadBy(sender.child.pid);
    const second = await transfer.pass(last);
    assert.deepEqual([second.done_bytes, Math.floor(second.sent_bytes / 1024)], [10 * mebibyte, 8]);
    const isInMemory = bashIn(source, 'stat -f -c %T .') === 'tmpfs\n'; // where no time tells of writes through mmap
    assert.equal(Math.floor((bytesReadBy(sender.child.pid) - readBefore) / mebibyte), isInMemory ? 10 : 2);
    await transfer.commit();
    assertSameTree(target, source);
  });

  it('reads a file again that had changed just before it was read', async () => {
    const { source, start } = newFolders();
    bashIn(source, 'head -c 2M /dev/urandom > recent');
    const stoppedClock = `data:text/javascript,Date.now = () => ${statSync(join(source, 'recent')).ctimeMs + 500}`;
    const { transfer, sender } = start({ sendWith: [process.execPath, '--import', stoppedClock] });
    await transfer.pass(early);
    const readBefore = bytesReadBy(sender.child.pid);
    assert.ok((await transfer.pass(last)).sent_bytes < 1024);
    assert.ok(bytesReadBy(sender.child.pid) - readBefore >= 2 * mebibyte);
  });

  it('notices writes through mmap', async () => {
    const { source, start } = newFolders();
    const target = mkdtempSync('/dev/shm/shoal-copier-'); // a flush of the source's disk would do the sender's work
    bashIn(source, 'head -c 8K /dev/zero > small; head -c 2M /dev/zero > large');
    const script = `
import mmap, os, sys
maps = [mmap.mmap(os.open(name, os.O_RDWR), 0) for name in ('small', 'large')]
for line in sys.stdin:
    for one in maps: one[0] += 1
    print(flush=True)`;
    const writer = spawn('python3', ['-c', script], { cwd: source });
    try {
      const { transfer } = start({ sendWith: nodeAnHourAhead }, [source], [target]);
      for (const pass of [early, early, last, early, last, last, early, early, last]) {
        writer.stdin.write('\n');
        await once(writer.stdout, 'data');
        await transfer.pass(pass);
        await transfer.commit();
        assertSameTree(target, source);
      }
    } finally {
      writer.kill();
      rmSync(target, { recursive: true });
    }
  });

  it('keeps holes, and makes new ones', async () => {
    const { source, target, scratch, start } = newFolders();
    const mebibytesIn = (folder: string) => Math.floor(Number(bashIn(folder, 'du -sk . | cut -f1')) / 1024);
    bashIn(
      source,
      'truncate -s 1T disk; dd if=/dev/urandom of=disk bs=1M seek=500000 count=3 conv=notrunc status=none',
    );
    const { transfer } = start();
    assert.equal(Math.floor((await transfer.pass(early)).total_bytes / mebibyte), 3);
    assert.equal(mebibytesIn(target), 3);
    bashIn(source, 'fallocate -p -o 500001M -l 1M disk; truncate -s 2T disk');
    assert.ok((await transfer.pass(last)).sent_bytes < 1024);
    await transfer.commit();
    assert.deepEqual([mebibytesIn(target), mebibytesIn(scratch)], [2, 0]);
    assert.equal(statSync(join(target, 'disk')).size, 2 * 1024 ** 4);
    bashIn(source, `cmp -i 499999M -n 5M disk ${target}/disk`);
  });

  it('copies and removes folders that are deeper than a path may be long', async () => {
    const { source, target, start } = newFolders();
    const dig = `
import os
top = os.open('.', os.O_RDONLY)
for _ in range(900): os.mkdir('level-down'); os.chdir('level-down')
open('one', 'w').write('deep'); os.link('one', 'two'); os.link('one', 'three', dst_dir_fd=top)`;
    bashIn(source, `python3 -c "${dig}"`);
    const list = (root: string) => bashIn(root, `find . -printf '%d %f %n %T@\\n' | sort; cat three`);
    const { transfer } = start();
    await transfer.pass(early);
    assert.equal(list(target), list(source));
    bashIn(source, 'rm -r level-down');
    await transfer.pass(last);
    await transfer.commit();
    assertSameTree(target, source);
  });

  it('stays in the volume while folders and files are swapped for links and FIFOs, and repairs all afterwards', async () => {
    const { source, target, make, start } = newFolders();
    const outside = make('outside');
    bashIn(outside, 'for n in $(seq 20); do echo secret > file$n; done');
    bashIn(source, 'mkdir folder; for n in $(seq 20); do echo own > folder/file$n; done; ln folder/file1 linked');
    bashIn(source, `ln -s ${outside} to-folder; ln -s ${outside}/file1 to-file; mkfifo fifo; echo own > file`);
    const swap = `
import ctypes, os
swap = lambda a, b: ctypes.CDLL(None).renameat2(-100, a, -100, b, 2)
busy = os.open('busy', os.O_CREAT | os.O_RDWR)
print(flush=True)
while True:
    swap(b'folder', b'to-folder'); swap(b'file', b'to-file'); swap(b'file', b'fifo')
    os.pwrite(busy, os.urandom(9), 700000); os.mkdir('brief'); os.ftruncate(busy, 100); os.rmdir('brief')`;
    const describeOutside = () => bashIn(outside, `find . -printf '%p %C@ %A@\\n' -type f | grep file | sort`);
    const before = describeOutside();
    const swapper = spawn('python3', ['-c', swap], { cwd: source });
    const ended = once(swapper, 'exit');
    const { transfer, applied } = start();
    try {
      await once(swapper.stdout, 'data');
      for (let pass = 0; pass < 60; pass++) {
        await transfer.pass(last); // which does not wait for the disk
        await applied(pass + 1);
        assert.equal(bashIn(target, 'grep -rl -D skip secret . || [ $? = 1 ]'), '');
      }
      assert.equal(swapper.exitCode, null);
    } finally {
      swapper.kill();
      await ended;
    }
    await transfer.pass(last);
    await transfer.commit();
    assertSameTree(target, source);
    assert.equal(describeOutside(), before);
  });

  describe('on a small disk', () => {
    const mounting = (options: string, folder: string) => [
      ...['unshare', '-m', 'sh', '-c', `mount -t tmpfs -o ${options} tmpfs ${folder} && exec "$@"`, 'sh'],
      process.execPath,
    ];

    it('refuses volumes that would take the reserve', async () => {
      const { source, target, state, start } = newFolders();
      bashIn(source, 'head -c 39M /dev/zero > large');
      await assert.rejects(start({ receiveWith: mounting('size=40m', target) }).transfer.pass(early), {
        code: 'failed-precondition',
        message:
          'cannot copy volume data0 to node2: not enough disk space on node2: 39 MiB more are needed, 40 MiB are free, ' +
          'and 2 MiB must stay free. Free up disk space there, or choose another node',
      });
      assert.equal(existsSync(join(state, 'complete')), false);
    });

    const passWithReserve = (limit: string, size: string) => {
      const { source, target, start } = newFolders();
      bashIn(source, `head -c ${size} /dev/zero > large`);
      const receiveWith = ['env', reserveVariable(parseDiskReserve(limit)), ...mounting('size=40m', target)];
      return start({ receiveWith }).transfer.pass(early);
    };

    it('keeps as much free as --min-free-disk says', () =>
      assert.rejects(passWithReserve('50%', '21M'), /and 20 MiB must stay free/));

    it('keeps nothing free with --min-free-disk 0', () => passWithReserve('0', '39M'));

    it('refuses more files than the disk can take', async () => {
      const { source, target, start } = newFolders();
      bashIn(source, 'touch $(seq 30)');
      const { transfer } = start({ receiveWith: mounting('nr_inodes=20', target) });
      await assert.rejects(transfer.pass(early), /its disk can take 19 more files, not 30/);
    });

    it('counts what it has sent already, and says so when the disk runs full later', async () => {
      const { source, target, start } = newFolders();
      bashIn(source, 'head -c 2M /dev/zero > one');
      const { transfer } = start({ receiveWith: mounting('size=3m', target) });
      await transfer.pass(early);
      await transfer.pass(early);
      bashIn(source, 'cp one two');
      await assert.rejects(
        transfer.pass(last).then(() => transfer.commit()),
        /not enough disk space on node2: its disk is full/,
      );
      await assert.rejects(transfer.commit(), /its disk is full/);
    });

    it("says so when it is the sender's", async () => {
      const { source, scratch, start } = newFolders();
      bashIn(source, 'touch $(seq 300)');
      const { transfer } = start({ sendWith: mounting('size=8k', scratch) });
      await assert.rejects(transfer.pass(early), /the disk of the sending node is too full/);
    });
  });

  it('names the file that it cannot copy', async () => {
    const { source, start } = newFolders();
    bashIn(source, 'mkdir dev; mknod dev/null c 1 3');
    const { transfer } = start({ receiveWith: ['setpriv', '--bounding-set=-mknod', process.execPath] });
    await assert.rejects(transfer.pass(early), /the copier on node2 failed at "\/dev\/null" in data0: EPERM.*mknod/);
  });

  describe('without the right to see attributes named trusted.*', () => {
    const sendWith = ['setpriv', '--bounding-set=-sys_admin', process.execPath];

    for (const [what, script, path] of [
      ['a whiteout', 'mknod gone c 0 0', '/gone'],
      ['the layers of Docker in Docker', 'mkdir -p overlay2/l', '/overlay2/l'],
    ] as const) {
      it(`refuses ${what}`, async () => {
        const { source, start } = newFolders();
        bashIn(source, script);
        await assert.rejects(start({ sendWith }).transfer.pass(early), {
          message: new RegExp(`at "${path}" in data0: it belongs to an overlay file system.* trusted`),
        });
      });
    }

    it('notices them on ext4, and does not take others for them', async () => {
      const { source, start } = newFolders();
      bashIn(source, 'touch has had; mkdir folder; setfattr -n user.a -v 1 has had; setfattr -x user.a had');
      const { transfer } = start({ sendWith });
      await transfer.pass(early);
      bashIn(source, 'setfattr -n trusted.overlay.opaque -v y folder');
      const outcome = await transfer.pass(early).then(() => 'unnoticed', String);
      // A visible attribute, such as a label of SELinux, covers them.
      const canTell = bashIn(source, 'stat -f -c %t .; getfattr -m - had') === 'ef53\n';
      assert.match(outcome, canTell ? /at "\/folder" in data0: it has extended attributes named trusted/ : /unnoticed/);
    });
  });

  it('ends both programs when one is killed in a slow pass', async () => {
    const { source, state, start } = newFolders();
    bashIn(source, 'head -c 4M /dev/zero > large');
    const { transfer, sender, receiver } = start({ rate: 1000 });
    const pass = transfer.pass({ ...early, onProgress: () => receiver.child.kill('SIGKILL') });
    await assert.rejects(pass, { code: 'unavailable', message: /the copier on node2/ });
    await sender.ended;
    assert.deepEqual(readdirSync(state), []);
  });
});
