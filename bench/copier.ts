import { execFileSync, spawn } from 'node:child_process';
import { randomBytes, randomFillSync } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { systemClock } from '../src/model/async/clock.js';
import { StallTolerantClock } from '../src/model/async/stall-tolerant-clock.js';
import { type RunningProgram, startCopiers } from '../test/helpers/copier.js';
import { printTable } from './figures.js';

const mebibyte = 1024 ** 2;
const page_bytes = 8192;
const table_mebibytes = 100;

/**
 * Passes over files like a database's, with both ends on this machine and the data in the page cache. Between the passes, every twelfth
 * page changes in four fifths of the large files, as after a run of pgbench, and one small file in a hundred. All times include the flush.
 */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      megabytes: { type: 'string', default: '1400' },
      files: { type: 'string', default: '0' },
      alone: { type: 'boolean', default: false }, // without tar and rsync, to see the memory at large sizes
      folder: { type: 'string', default: tmpdir() },
    },
  });
  const base = mkdtempSync(join(values.folder, 'shoal-bench-copier-'));
  const make = (name: string) => mkdirSync(join(base, name), { recursive: true }) as string;
  const [source, target, other] = [make('source'), make('target'), make('other')];
  const flush = () => execFileSync('sync', ['-f', base]);
  const timed = async (work: () => unknown) => {
    flush();
    const start = performance.now();
    await work();
    return (performance.now() - start) / 1000;
  };
  // A virtual machine pays for each page of memory that it uses for the first time. That must not fall on one of the two only.
  const warmMemory = () => {
    if (values.alone) return;
    const path = join(base, 'warm');
    execFileSync('dd', ['if=/dev/zero', `of=${path}`, 'bs=1M', `count=${values.megabytes}`, 'status=none']);
    rmSync(path);
  };
  let copiers: ReturnType<typeof startCopiers> | undefined;
  try {
    const change = fill(source, Number(values.megabytes), Number(values.files));
    await setTimeout(2000); // the copier reads newer files twice
    warmMemory();
    const tar_s = values.alone ? undefined : await timed(() => tarThroughSocket(source, other).then(flush));
    warmMemory();
    const sent: number[] = [];
    const used: string[] = [];
    let before = [0, 0, processorTimeOf(process.pid)];
    const noteProcessorTime = (pass: string) => {
      const now = [copiers?.sender.child.pid, copiers?.receiver.child.pid, process.pid].map(processorTimeOf);
      const [sender, receiver, relay] = now.map((time_s, at) => (time_s - (before[at] ?? 0)).toFixed(2));
      used.push(`processor time of the ${pass} pass: sender ${sender} s, receiver ${receiver} s, relay ${relay} s`);
      before = now;
    };
    const first_s = await timed(async () => {
      const folders = { scratch: make('scratch'), state: make('state'), sources: [source], targets: [target] };
      // As in the daemon: while this process changes the files, it does not hear the copiers.
      copiers = startCopiers(folders, { clock: new StallTolerantClock(systemClock) });
      sent.push((await copiers.transfer.pass({ isLast: false })).sent_bytes);
    });
    const { transfer, sender, receiver } = copiers as NonNullable<typeof copiers>;
    noteProcessorTime('first');
    change();
    before[2] = processorTimeOf(process.pid);
    const last_s = await timed(async () => {
      sent.push((await transfer.pass({ isLast: true })).sent_bytes);
      await transfer.commit();
    });
    noteProcessorTime('last');
    const rsync_s = values.alone
      ? undefined
      : await timed(() => {
          execFileSync('rsync', ['-aHAX', '--delete', '--inplace', '--no-whole-file', `${source}/`, other]);
          flush();
        });
    execFileSync('diff', ['-rq', source, target], { stdio: 'inherit' });

    const row = (pass: string, own_s: number, sent_bytes = 0, beside: string, other_s?: number) => [
      ...[pass, own_s.toFixed(2), (sent_bytes / mebibyte).toFixed(0)],
      ...(other_s === undefined ? ['', '', ''] : [beside, other_s.toFixed(2), (own_s / other_s).toFixed(2)]),
    ];
    printTable(
      ['pass', 'copier, s', 'sent, MiB', 'beside', 's', 'ratio'],
      [row('first', first_s, sent[0], 'tar', tar_s), row('last', last_s, sent[1], 'rsync', rsync_s)],
    );
    console.log(used.join('\n'));
    console.log(`peak memory: sender ${peakMemoryOf(sender)} MiB, receiver ${peakMemoryOf(receiver)} MiB`);
  } finally {
    await copiers?.close();
    execFileSync('rm', ['-rf', base]);
  }
}

/** Returns what changes the files. */
function fill(source: string, mebibytes: number, files: number): () => void {
  const tables = Array.from({ length: Math.ceil(mebibytes / table_mebibytes) }, (_, at) => ({
    path: join(source, `table${at}`),
    size: Math.min(table_mebibytes, mebibytes - at * table_mebibytes) * mebibyte,
  }));
  // One buffer: the relay runs in this process, and would pay for collecting many.
  const content = Buffer.allocUnsafeSlow(mebibyte);
  for (const { path, size } of tables)
    for (let at = 0; at < size; at += mebibyte) appendFileSync(path, randomFillSync(content));
  const folderOf = (file: number) => join(source, `folder${Math.floor(file / 1000)}`);
  const writeSmall = (file: number, size: number) => writeFileSync(join(folderOf(file), `${file}`), randomBytes(size));
  for (let file = 0; file < files; file++) {
    if (file % 1000 === 0) mkdirSync(folderOf(file));
    writeSmall(file, 1000);
  }
  return () => {
    for (const { path, size } of tables.slice(0, Math.round(tables.length * 0.8))) {
      const fd = openSync(path, 'r+');
      for (let at = 0; at < size; at += 12 * page_bytes) writeSync(fd, randomBytes(page_bytes), 0, page_bytes, at);
      closeSync(fd);
    }
    for (let file = 0; file < files; file += 100) writeSmall(file, 1100);
  };
}

/** The two programs have the ends of one connection: nothing relays. */
async function tarThroughSocket(source: string, target: string): Promise<void> {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const out = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [[incoming]] = (await Promise.all([once(server, 'connection'), once(out, 'connect')])) as [[Socket], unknown];
  const flags = ['--format=posix', '--xattrs', '--acls', '--sparse', '--numeric-owner', '-b', '256'];
  const programs = [
    spawn('tar', ['-c', ...flags, '-C', source, '.'], { stdio: ['ignore', out, 'inherit'] }),
    spawn('tar', ['-xB', ...flags, '-C', target], { stdio: [incoming, 'ignore', 'inherit'] }),
  ];
  out.destroy();
  incoming.destroy();
  server.close();
  const ends = await Promise.all(programs.map((program) => once(program, 'exit')));
  if (ends.some(([code]) => code !== 0)) throw new Error('tar has failed');
}

/** In seconds. */
function processorTimeOf(pid: number | undefined): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

function peakMemoryOf({ child }: RunningProgram): number {
  return Math.round(Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]) / 1024);
}
