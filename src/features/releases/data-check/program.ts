// data-check SINCE_MS PATH...: prints whether the files at all paths are unchanged since then.
import { readFileSync } from 'node:fs';
import { sharedMountPoints } from '../../host-paths/inspect-path.js';
import { mayHaveChanged } from './changed-files.js';

const [since_ms, ...paths] = process.argv.slice(2);
const shared = sharedMountPoints(readFileSync('/proc/self/mountinfo', 'utf8'));
process.stdout.write(String(!paths.some((path) => mayHaveChanged(path, Number(since_ms), shared))));
