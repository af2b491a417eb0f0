// Prints the directory of the Node.js that the packages ship, for the front of PATH, and downloads it the first time. Needs the build.
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fetchRuntime, runtimeVersion } from '../dist/src/cli/packaging/runtime.js';

const node = join(import.meta.dirname, '..', 'dist', `node-${runtimeVersion}`, 'package/bin/node');
if (!existsSync(node)) {
  const runtime = await fetchRuntime(process.arch === 'x64' ? 'amd64' : process.arch);
  mkdirSync(dirname(node), { recursive: true });
  writeFileSync(`${node}.${process.pid}`, runtime.node, { mode: 0o755 });
  renameSync(`${node}.${process.pid}`, node);
}
console.log(dirname(node));
