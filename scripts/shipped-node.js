// Prints the directory of a Node.js for the front of PATH, and downloads it the first time: the one that the packages ship, or with `newest` the newest.
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { architectures, fetchRuntime, version as shippedVersion } from './package/runtime.js';

/** The newest release that `engines` in package.json admits. Update it before each release, as package/runtime.js describes. */
const newest = {
  version: '26.15.1',
  x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
  arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
};

const architecture = architectures[process.arch === 'x64' ? 'amd64' : process.arch];
const [version, integrity] =
  process.argv[2] === 'newest' ? [newest.version, newest[process.arch]] : [shippedVersion, architecture.integrity];
const folder = join(import.meta.dirname, '..', 'dist', `node-${version}`);
const node = join(folder, 'package/bin/node');
if (!existsSync(node)) {
  rmSync(folder, { recursive: true, force: true });
  fetchRuntime({ ...architecture, integrity }, folder, version);
}
console.log(dirname(node));
