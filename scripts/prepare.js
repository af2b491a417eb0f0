// Builds the program. npm runs this after it has installed what a clone needs and before it packs.
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { basename, join } from 'node:path';

process.chdir(join(import.meta.dirname, '..'));
const isWindows = process.platform === 'win32';
const isGlobal = process.env.npm_config_global === 'true';
const hasTools = () => existsSync('node_modules/typescript');

/** Through a shell, because npm is a batch file on Windows. */
function runNpm(words) {
  const { status } = spawnSync(`npm ${words}`, { shell: true, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

/** `npm install -g git+…` makes its clone a global package, as a link where the packed one is to go (github.com/npm/cli/issues/8440). */
function removeLinkToClone() {
  const place = join(process.env.npm_config_global_prefix, isWindows ? '' : 'lib', 'node_modules/shoal');
  if (!existsSync(place) || !lstatSync(place).isSymbolicLink()) return;
  if (realpathSync.native(place) !== realpathSync.native('.')) return;
  unlinkSync(place);
  mkdirSync(place);
}

if (isGlobal && basename(process.cwd()).startsWith('git-clone')) removeLinkToClone();
if (isGlobal) {
  delete process.env.npm_config_global;
  delete process.env.npm_config_prefix;
  // A global installation does not install what the build needs.
  if (!hasTools()) runNpm('ci --include=dev --ignore-scripts --no-fund --no-audit --loglevel=error');
}
if (hasTools()) runNpm('run --silent build');
