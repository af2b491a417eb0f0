import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { packageRoot } from '../../../src/model/package-root.js';

const { writeContents } = await import(join(packageRoot(), 'scripts/package/contents.js'));

/**
 * Makes `prefix` look as if a tarball of this version had been unpacked there. Its `shoal` notes its arguments in the file `called`, and fails with
 * the text of the file `failure` if there is one. Returns the program's folder.
 */
export function installSmallTarball(prefix: string, version: string): string {
  const files = {
    'lib/shoal/package.json': JSON.stringify({ version }),
    'lib/shoal/dist/bundle/build.txt': `build-of-${version}\n`,
    'lib/shoal/bin/shoal': '#!/bin/sh\ncd "$(dirname "$0")/.."\necho "$@" >called\n! cat failure 2>/dev/null\n',
    'share/man/man1/shoal.1': 'a page',
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(prefix, name)), { recursive: true });
    writeFileSync(join(prefix, name), text, { mode: name.endsWith('/shoal') ? 0o755 : 0o644 });
  }
  mkdirSync(join(prefix, 'bin'));
  symlinkSync('../lib/shoal/bin/shoal', join(prefix, 'bin/shoal'));
  writeContents({ top: prefix, prefix }, 'tar', { architecture: { name: 'amd64' }, version, time_s: 1_700_000_000 });
  return join(prefix, 'lib/shoal');
}
