// Removes from dist/ what was built from sources that are gone: it would go on being tested, and be packed.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join, sep } from 'node:path';

process.chdir(join(import.meta.dirname, '..'));
for (const built of readdirSync('dist', { recursive: true })) {
  if (!/\.c?js$/.test(built) || built.startsWith(`bundle${sep}`) || existsSync(built.replace(/js$/, 'ts'))) continue;
  for (const name of [built, `${built}.map`]) rmSync(join('dist', name), { force: true });
}
