// For system calls that Node.js lacks. Importing this loads a native module, so only helper programs do, never the daemon.
import { createRequire } from 'node:module';
import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';
import type Koffi from 'koffi';
import { koffiModulePath } from './package-root.js';

export const koffi: typeof Koffi = createRequire(import.meta.url)(koffiModulePath());
export const libc = koffi.load('libc.so.6');
export const fcntl = libc.func('int fcntl(int, int, int)');

/** The result of a call; if that says that it failed, an error like those of node:fs. */
export function checkedCall(call: string, result: number): number {
  if (result >= 0) return result;
  const errno = koffi.errno();
  const unknown = errno === constants.errno.EDQUOT ? ['EDQUOT', 'disk quota exceeded'] : [`error ${errno}`, 'failed'];
  const [code, text] = getSystemErrorMap().get(-errno) ?? unknown;
  throw Object.assign(new Error(`${code}: ${text}, ${call}`), { code });
}
