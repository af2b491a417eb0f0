// data-check record PATH...: reads a time from its input, and prints the digest of the files at that time, or nothing if it is too late for that.
// data-check compare SINCE_MS DIGEST PATH...: prints whether they are unchanged since then. With an empty digest, added files count as changes.
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { sharedMountPoints } from '../../host-paths/inspect-path.js';
import { digestOldFiles, mayHaveChanged } from './changed-files.js';

const shared = sharedMountPoints(readFileSync('/proc/self/mountinfo', 'utf8'));

function record(since_ms: number, paths: string[]): string {
  const found = paths.map((path) => digestOldFiles(path, since_ms, shared));
  return found.every((one) => one?.isIntact) ? found.map((one) => one!.digest).join() : '';
}

function compare([since, digest, ...paths]: string[]): boolean {
  if (!digest) return !paths.some((path) => mayHaveChanged(path, Number(since), shared));
  return paths.map((path) => digestOldFiles(path, Number(since), shared)?.digest).join() === digest;
}

const [command, ...args] = process.argv.slice(2);
if (command === 'compare') process.stdout.write(String(compare(args)));
else void text(process.stdin).then((since) => process.stdout.write(record(Number(since), args)));
