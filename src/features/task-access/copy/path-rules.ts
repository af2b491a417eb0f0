import nativePaths, { posix } from 'node:path';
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

/** Splits `SERVICE:PATH`. A local path with a colon has a slash before that, or starts with a dot, or on Windows with a drive. */
export function parseCopyOperand(operand: string, paths = nativePaths): { reference?: string; path: string } {
  if (paths.isAbsolute(operand)) return { path: operand };
  const [, reference, path = operand] = /^([^./:][^/:]*):(.*)$/s.exec(operand) ?? [];
  if (path === '') throw new CliError(`${JSON.stringify(operand)} has no path: use SERVICE:PATH, a local path, or -`);
  return reference === undefined ? { path } : { reference, path };
}

/** Makes a path absolute and clean, but keeps a final `/` or `/.`, which have a meaning. The result has forward slashes, also with the `paths` of Windows. */
export function absoluteCopyPath(base: string, given: string, paths = posix): string {
  const path = given.replaceAll(paths.sep, '/');
  const ending = /(^|\/)\.\/*$/.test(path) ? '/.' : path.endsWith('/') ? '/' : '';
  const clean = paths.resolve(base, path).replaceAll(paths.sep, '/');
  return clean.endsWith('/') ? `${clean}.` : clean + ending;
}

/** Where the copy goes. Paths are those of `absoluteCopyPath`, and the destination is no symbolic link. */
export function chooseCopyTarget(source: CopyEnd, { path, type }: CopyEnd, paths = posix): CopyTarget {
  if (type === 'directory') return { directory: paths.resolve(path), name: posix.basename(source.path) };
  if (source.type === 'directory' && type !== 'missing')
    throw new CliError(`cannot copy the directory ${source.path} onto the file ${path}`);
  if (source.type !== 'directory' && /\/\.?$/.test(path)) throw new CliError(`no such directory: ${path}`);
  return { directory: paths.dirname(path), name: posix.basename(path) };
}
