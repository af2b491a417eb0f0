import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { finishCopy } from '../../src/features/volume-data/copier/finish-copy.js';
import { CopierFrames } from '../../src/features/volume-data/copier/protocol.js';
import { type CopierEnds, startTransfer } from '../../src/features/volume-data/copier/transfer.js';
import { systemClock } from '../../src/model/async/clock.js';
import { packageRoot } from '../../src/model/package-root.js';

export interface RunningProgram {
  child: ChildProcessWithoutNullStreams;
  stream: Duplex;
  /** Its exit code. */
  ended: Promise<number | null>;
}

/** `Duplex.from` would copy what it reads, which shows in the benchmark. */
function joined({ stdin, stdout }: ChildProcessWithoutNullStreams): Duplex {
  const stream = new Duplex({
    highWaterMark: 1024 ** 2,
    read: () => stdout.resume(),
    writev(chunks, done) {
      stdin.cork();
      for (const [at, { chunk }] of chunks.entries()) stdin.write(chunk, at === chunks.length - 1 ? done : undefined);
      stdin.uncork();
    },
    destroy(error, done) {
      stdin.destroy();
      stdout.destroy();
      done(error);
    },
  });
  stdout.on('data', (chunk) => stream.push(chunk) || stdout.pause()).on('end', () => stream.push(null));
  for (const end of [stdin, stdout]) end.on('error', (error) => stream.destroy(error));
  return stream;
}

/** The real program, as a child process. `node` is the command that runs it. */
export function startCopier(
  mode: 'send' | 'receive' | 'finish',
  folder: string,
  roots: readonly string[],
  node: readonly string[] = [process.execPath],
): RunningProgram {
  const program = join(packageRoot(), 'dist/bundle/volume-copier.js');
  const child = spawn(node[0] as string, [...node.slice(1), program, mode, folder, ...roots]);
  child.stderr.pipe(process.stderr, { end: false });
  const stream = joined(child);
  return { child, stream, ended: once(child, 'exit').then(([code]) => code) };
}

export async function finishCopier(state: string, roots: readonly string[], node?: readonly string[]): Promise<void> {
  const { stream, ended } = startCopier('finish', state, roots, node);
  await finishCopy({ program: stream, clock: systemClock, names: ['data'] }).finally(() => ended);
}

export interface CopierFolders {
  scratch: string;
  state: string;
  sources: readonly string[];
  targets: readonly string[];
}

export interface CopierOptions extends Partial<Pick<CopierEnds, 'rate' | 'clock'>> {
  sendWith?: readonly string[];
  receiveWith?: readonly string[];
  /** Has the base of each volume under its position. */
  base?: string;
}

/** Both programs, and the daemon's part between them. */
export function startCopiers(folders: CopierFolders, { sendWith, receiveWith, base, ...options }: CopierOptions = {}) {
  const sender = startCopier('send', folders.scratch, folders.sources, sendWith);
  const receiver = startCopier(
    'receive',
    folders.state,
    [...folders.targets, ...(base ? ['--base', base] : [])],
    receiveWith,
  );
  const transfer = startTransfer({
    sender: sender.stream,
    receiver: receiver.stream,
    rate: 0,
    clock: systemClock,
    names: folders.sources.map((_, position) => `data${position}`),
    peerName: 'node2',
    hasBase: base !== undefined,
    ...options,
  });
  const close = async () => {
    await transfer.close();
    await Promise.all([sender.ended, receiver.ended]);
  };
  const reports = new EventEmitter();
  let passes = 0;
  const frames = new CopierFrames(({ is }) => is === 'applied' && reports.emit('applied', ++passes));
  receiver.stream.on('data', (chunk) => frames.push(chunk));
  /** A last pass does not wait for the receiver. This waits until it is through with so many. */
  const applied = async (count: number) => {
    while (passes < count) await once(reports, 'applied');
  };
  return { sender, receiver, transfer, applied, close };
}
