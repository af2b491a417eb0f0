import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { withContentsList } from '../../../src/cli/packaging/contents.js';
import { packageEntry } from '../../../src/cli/packaging/tree.js';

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
  const entries = [
    ...Object.entries(files).map(([path, text]) => packageEntry(path, text, path.endsWith('/shoal'))),
    { ...packageEntry('bin/shoal', ''), target: '../lib/shoal/bin/shoal' },
  ];
  for (const entry of withContentsList(entries, 'tar', { architecture: 'amd64', version, time_s: 1_700_000_000 })) {
    const path = join(prefix, entry.path);
    mkdirSync(dirname(path), { recursive: true });
    if (entry.target === undefined) writeFileSync(path, entry.content, { mode: entry.isExecutable ? 0o755 : 0o644 });
    else symlinkSync(entry.target, path);
  }
  return join(prefix, 'lib/shoal');
}
