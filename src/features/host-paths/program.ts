// host-paths ROOT: reads a JSON list of paths as one line, and prints the list of their kinds.
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { inspectPath, sharedMountPoints } from './inspect-path.js';

createInterface({ input: process.stdin }).once('line', (line) => {
  const shared = sharedMountPoints(readFileSync('/proc/self/mountinfo', 'utf8'));
  const kinds = (JSON.parse(line) as string[]).map((path) => inspectPath(process.argv[2]!, path, shared));
  process.stdout.write(JSON.stringify(kinds), () => process.exit());
});
