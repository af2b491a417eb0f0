// Compressors (src/cli/packaging/archives.ts) for reproducible packages. The output of zlib in Node.js depends on the processor.
import { execFileSync, spawnSync } from 'node:child_process';
import { buffer } from 'node:stream/consumers';

const byProgram = (extension, program, ...args) => ({
  extension,
  async *compress(input) {
    yield execFileSync(program, args, { input: await buffer(input), maxBuffer: Number.POSITIVE_INFINITY });
  },
});

export const gzip = (level) => byProgram('.gz', 'gzip', `-cn${level}`);

export const debCompressors = {
  // xz writes the same bytes with any number of threads but one.
  xz: byProgram('.xz', 'xz', '-3', '--threads=4'),
  gzip: gzip(9),
  none: { extension: '', compress: (input) => input },
};

export const compressions = Object.keys(debCompressors);

/** macOS comes without xz. */
export const defaultCompression = () => (spawnSync('xz', ['--version']).error ? 'gzip' : 'xz');
