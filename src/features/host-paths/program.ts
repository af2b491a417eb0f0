// host-paths ROOT: reads a JSON list of paths as one line, and prints what is at each.
import { readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { createInterface } from 'node:readline';
import { fingerprintOf } from './fingerprint.js';
import { inspectPath, isLinked, isSQLite, resolveOnHost, sharedMountPoints } from './inspect-path.js';

const root = process.argv[2]!;
createInterface({ input: process.stdin }).once('line', (line) => {
  const shared = sharedMountPoints(readFileSync('/proc/self/mountinfo', 'utf8'));
  const found = (JSON.parse(line) as string[]).map((path) => {
    const Kind = inspectPath(root, path, shared);
    if (!['directory', 'empty', 'data-file'].includes(Kind)) return { Kind };
    const resolved = resolveOnHost(root, path)!;
    const Fingerprint = fingerprintOf(resolved, shared);
    const IsLinked = isLinked(root, path);
    if (Kind === 'data-file') return { Kind, Fingerprint, IsLinked, IsSQLite: isSQLite(resolved) };
    return { Kind, Fingerprint, IsLinked, IsMountPoint: statSync(resolved).dev !== statSync(dirname(resolved)).dev };
  });
  process.stdout.write(JSON.stringify(found), () => process.exit());
});
