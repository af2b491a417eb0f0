// host-paths ROOT: reads a JSON list of paths as one line, and prints what is at each.
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { inspectPath, isLinked, sharedMountPoints } from './inspect-path.js';

createInterface({ input: process.stdin }).once('line', (line) => {
  const shared = sharedMountPoints(readFileSync('/proc/self/mountinfo', 'utf8'));
  const found = (JSON.parse(line) as string[]).map((path) => {
    const Kind = inspectPath(process.argv[2]!, path, shared);
    return { Kind, IsLinked: ['directory', 'empty'].includes(Kind) && isLinked(process.argv[2]!, path) };
  });
  process.stdout.write(JSON.stringify(found), () => process.exit());
});
