import { basename, dirname, resolve } from 'node:path/posix';
import { CliError } from '../../../cli/base/errors.js';
import type { PathType } from './path-stat.js';

// The rules of `docker cp`, which are the same in both directions.

export interface CopyEnd {
  path: string;
  type: PathType;
}

export interface CopyTarget {
  /** Must exist. */
  directory: string;
  /** Of the copy in that directory; `.` if a directory's content goes straight into it. */
  name: string;
}

/** Splits `SERVICE:PATH`. A local path with a colon has a slash before that, or starts with a dot. */
export function parseCopyOperand(operand: string): { reference?: string; path: string } {
  const [, reference, path = operand] = /^([^./:][^/:]*):(.*)$/s.exec(operand) ?? [];
  if (path === '') throw new CliError(`${JSON.stringify(operand)} has no path: use SERVICE:PATH, a local path, or -`);
  return reference === undefined ? { path } : { reference, path };
}

/** Makes a path absolute and clean, but keeps a final `/` or `/.`, which have a meaning. */
export function absoluteCopyPath(base: string, path: string): string {
  const ending = /(^|\/)\.\/*$/.test(path) ? '/.' : path.endsWith('/') ? '/' : '';
  const clean = resolve(base, path);
  return clean === '/' ? '/.' : clean + ending;
}

/** Where the copy goes. Paths are those of `absoluteCopyPath`, and the destination is no symbolic link. */
export function chooseCopyTarget(source: CopyEnd, { path, type }: CopyEnd): CopyTarget {
  if (type === 'directory') return { directory: resolve(path), name: basename(source.path) };
  if (source.type === 'directory' && type !== 'missing')
    throw new CliError(`cannot copy the directory ${source.path} onto the file ${path}`);
  if (source.type !== 'directory' && /\/\.?$/.test(path)) throw new CliError(`no such directory: ${path}`);
  return { directory: dirname(path), name: basename(path) };
}
