import { once } from 'node:events';
import fs from 'node:fs';
import nativePaths, { dirname, join, posix, resolve } from 'node:path';
import { addAbortSignal, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, type FlagValues } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError, DaemonUnreachableError } from '../../../cli/base/errors.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { expandShortName } from '../../../cli/project/short-names.js';
import { messageOf } from '../../../model/errors.js';
import { measurePath, packPath } from './pack-path.js';
import { absoluteCopyPath, type CopyEnd, chooseCopyTarget, parseCopyOperand } from './path-rules.js';
import type { PathStat, PathType } from './path-stat.js';
import { CopyProgress } from './progress.js';
import { checkLocalName } from './staged-copy.js';
import { completeArchive, unpackArchive } from './unpack-archive.js';

const archiveFlag = booleanFlag('archive', "Make the container's user the owner of files copied into a task", {
  short: 'a',
});
const followFlag = booleanFlag('follow-link', 'If the source is a symbolic link, copy what it points to', {
  short: 'L',
});
const quietFlag = booleanFlag('quiet', 'Do not show progress', { short: 'q' });

const interruptedCopy = () => new CliError('the copy was interrupted', { exitCode: 130 });

interface Copy {
  context: CommandContext;
  values: FlagValues;
  progress: CopyProgress;
  /** Of the service or task. */
  reference: string;
}

export const copyFilesCommand: CommandSpec = {
  usage: '[OPTIONS] SERVICE[.SLOT]:PATH|FILE SERVICE[.SLOT]:PATH|FILE',
  flags: [archiveFlag, followFlag, quietFlag],
  async run(context, values, [from = '', to = '']) {
    const [source, destination] = [parseCopyOperand(from), parseCopyOperand(to)];
    const reference = source.reference ?? destination.reference;
    if (reference === undefined || (source.reference && destination.reference)) {
      const message = 'one of source and destination must be SERVICE:PATH, and the other a local path or -';
      throw new CliError(message, { exitCode: 125 });
    }
    const copy = {
      context,
      values,
      reference: await expandShortName(context, reference),
      progress: new CopyProgress(context, values.get(quietFlag) ?? false),
    };
    try {
      if (source.reference) await copyOut(copy, absoluteCopyPath('/', source.path), destination.path);
      else await copyIn(copy, source.path, absoluteCopyPath('/', destination.path));
    } catch (thrown) {
      if (thrown instanceof DaemonUnreachableError) throw thrown;
      // Messages quote names that the container has chosen.
      if (thrown instanceof CliError) throw new CliError(oneLine(thrown.message), { exitCode: thrown.exitCode });
      const { code } = thrown as NodeJS.ErrnoException;
      if (code === 'ABORT_ERR') throw interruptedCopy();
      const reason = code === 'ECONNRESET' ? 'the connection to the task was lost' : messageOf(thrown);
      throw new CliError(oneLine(`cannot copy ${from}: ${reason}`), { cause: thrown });
    }
  },
};

async function copyOut({ context, values, progress, reference }: Copy, from: string, to: string): Promise<void> {
  if (to === '-' && context.out.isTTY) throw new CliError('- writes a tar archive: redirect standard output');
  const { TaskID, TaskName, Type, Size, path } = await statRemote(context, reference, from, values.get(followFlag));
  if (Type === 'missing') throw new CliError(`no such file or directory: ${TaskName}:${path}`);
  const target = to === '-' ? undefined : chooseLocalTarget({ path: from, type: Type }, to);
  const archive = await context.client.stream(objectPath('shoal/tasks', TaskID, 'archive'), { query: { path } });
  if (target === undefined) return pipeline(completeArchive(archive), context.out, { end: false });
  if (Type === 'file') progress.total_bytes = Size;
  await interruptible(context, (signal) =>
    unpackArchive(progress.count(addAbortSignal(signal, archive)), target, Type, progress.warn),
  );
  progress.finish(target);
}

function chooseLocalTarget(source: CopyEnd, destination: string): string {
  let path = absoluteCopyPath('.', destination, nativePaths);
  fs.statSync(path, { throwIfNoEntry: false }); // throws if links form a loop
  while (localTypeOf(path) === 'symlink') path = resolve(fs.realpathSync(dirname(path)), fs.readlinkSync(path));
  const type = localTypeOf(path);
  // The same command would follow that link the next time, and write wherever the container has chosen.
  if (source.type === 'symlink' && type !== 'directory')
    throw new CliError(`${source.path} is a symbolic link: add -L for what it points to, or copy it into a directory`);
  const { directory, name } = chooseCopyTarget(source, { path, type }, nativePaths);
  if (localTypeOf(`${directory}/`) !== 'directory') throw new CliError(`no such directory: ${directory}`);
  checkLocalName(name);
  return join(fs.realpathSync(directory), name);
}

async function copyIn({ context, values, progress, reference }: Copy, from: string, to: string): Promise<void> {
  const source = from === '-' ? undefined : findLocalSource(from, values.get(followFlag));
  if (!source && (context.input as { isTTY?: boolean }).isTTY)
    throw new CliError('- reads a tar archive: redirect standard input');
  const destination = await statRemote(context, reference, to, true);
  const { TaskID, TaskName, Type: type, path } = destination;
  const { directory, name } = source ? chooseCopyTarget(source, { path, type }) : { directory: path, name: '.' };
  if (type !== 'directory' && (await statRemote(context, TaskID, directory, true)).Type !== 'directory')
    throw new CliError(`no such directory: ${TaskName}:${directory}`);
  const final = posix.join(directory, name);
  const { Warnings } = name === '.' || final === path ? destination : await statRemote(context, TaskID, final);
  progress.total_bytes = source && measurePath(source.readPath);
  const archive = source ? await packPath(source.readPath, name, progress.warn) : context.input;
  const upload = Readable.from(progress.count(archive));
  try {
    const uploading = context.client.stream(objectPath('shoal/tasks', TaskID, 'archive'), {
      method: 'PUT',
      query: { path: directory, copyUIDGID: values.get(archiveFlag) },
      headers: { 'Content-Type': 'application/x-tar' },
      upload,
    });
    await interruptible(context, async (signal) => {
      await Promise.race([uploading, once(signal, 'abort')]);
      if (signal.aborted) throw interruptedCopy();
    });
  } catch (thrown) {
    const wasRefused = thrown instanceof DaemonError && ['forbidden', 'invalid-argument'].includes(thrown.code ?? '');
    // The manager passes on only a whole archive, and then does not need the client.
    const isInterrupted = thrown instanceof CliError && thrown.exitCode === interruptedCopy().exitCode;
    if (upload.readableEnded && !wasRefused && !isInterrupted) progress.warn(`${TaskName}:${final} may be incomplete`);
    if (!wasRefused && thrown instanceof DaemonError && values.get(archiveFlag))
      progress.warn("if the engine could not look up the container's user, copy without -a, and run chown in the task");
    throw thrown;
  } finally {
    archive.destroy();
  }
  progress.finish(`${TaskName}:${final}`);
  for (const warning of Warnings) progress.warn(warning);
}

/** What a link points to is copied under the link's name. */
function findLocalSource(source: string, followsLink = false): CopyEnd & { readPath: string } {
  const path = absoluteCopyPath('.', source, nativePaths);
  const readPath = followsLink ? fs.realpathSync(path) : path;
  const type = localTypeOf(readPath);
  if (type === 'missing') throw new CliError(`no such file or directory: ${path}`);
  return { path, type, readPath };
}

function localTypeOf(path: string): PathType {
  const stats = fs.lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return 'missing';
  if (stats.isDirectory()) return 'directory';
  if (stats.isSymbolicLink()) return 'symlink';
  if (stats.isFile()) return 'file';
  throw new CliError(`${path} is neither a regular file nor a directory`);
}

async function statRemote(
  context: CommandContext,
  reference: string,
  path: string,
  followsLink = false,
): Promise<PathStat & { path: string }> {
  const stat = await context.client.get<PathStat>(objectPath('shoal/tasks', reference, 'stat'), { query: { path } });
  return followsLink && stat.Type === 'symlink' ? statRemote(context, stat.TaskID, stat.LinkTarget) : { ...stat, path };
}
