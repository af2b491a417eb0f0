import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** The shared libraries and the loader that a program of this machine needs in an image. */
export async function librariesOf(program: string): Promise<string[]> {
  // A program without libraries makes ldd fail.
  const { stdout } = await promisify(execFile)('ldd', [program]).catch(() => ({ stdout: '' }));
  return [...stdout.matchAll(/(\/\S+) \(0x[0-9a-f]+\)/g)].map(([, path]) => path!);
}
