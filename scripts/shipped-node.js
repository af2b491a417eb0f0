// Prints the directory of a Node.js for the front of PATH, and downloads it the first time: the one that the packages ship, or with `newest` the newest.
// Needs the build.
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fetchRuntime, runtimeVersion } from '../dist/src/cli/packaging/runtime.js';

/** The newest release that `engines` in package.json admits. Update it before each release, as src/cli/packaging/runtime.ts describes. */
const newest = {
  version: '26.15.1',
  x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
  arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
};

const pinned = process.argv[2] === 'newest' ? { version: newest.version, integrity: newest[process.arch] } : undefined;
const node = join(import.meta.dirname, '..', 'dist', `node-${pinned?.version ?? runtimeVersion}`, 'package/bin/node');
if (!existsSync(node)) {
  const runtime = await fetchRuntime(process.arch === 'x64' ? 'amd64' : process.arch, pinned);
  mkdirSync(dirname(node), { recursive: true });
  writeFileSync(`${node}.${process.pid}`, runtime.node, { mode: 0o755 });
  renameSync(`${node}.${process.pid}`, node);
}
console.log(dirname(node));
