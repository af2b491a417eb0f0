// Prints the folder of the Node.js that the packages ship, which it downloads the first time: for the front of PATH.
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { architectures, fetchRuntime, version } from './package/runtime.js';

const folder = join(import.meta.dirname, '..', 'dist', `node-${version}`);
const node = join(folder, 'package/bin/node');
if (!existsSync(node)) {
  rmSync(folder, { recursive: true, force: true });
  fetchRuntime(architectures[process.arch === 'x64' ? 'amd64' : process.arch], folder);
}
console.log(dirname(node));
