import { join } from 'node:path';
import { run } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';

/** Debian's name of this machine's architecture. */
export const architecture = process.arch === 'x64' ? 'amd64' : process.arch;

/** Makes the package in `folder`, for this machine's architecture unless another is given, by default without compression, which would take a minute. Returns its path. */
export async function buildPackage(
  format: 'deb' | 'tar',
  folder: string,
  version?: string,
  arch = architecture,
  compression = 'none',
): Promise<string> {
  const options = ['--arch', arch, '--format', format, '--compression', compression, '--output', folder];
  const program = join(packageRoot(), 'scripts/package/build.js');
  const output = await run(process.execPath, [
    program,
    ...options,
    ...(version === undefined ? [] : ['--version', version]),
  ]);
  return output.trim();
}
