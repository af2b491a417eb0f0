// Shoal's proxy, or the forwarder of a worker, as a process of its own, measured by run.ts. The argument is a file with its `startRequestFor`.
import { readFileSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { EntranceService } from '../../src/features/https/process/entrance-service.js';
import { LogBudget } from '../../src/features/https/process/log-budget.js';
import { systemClock as clock } from '../../src/model/async/clock.js';
import { defaultDiskReserve as reserve } from '../../src/model/node/disks.js';

const file = process.argv[2] ?? '';
const lines = new LogBudget(clock);
const service = new EntranceService({ directory: '', clock, lines, onDrained() {}, onEnd() {} });
await service.start(JSON.parse(readFileSync(file, 'utf8')));

// The daemon's part of the access log runs here too, so that it is measured.
if (lines.destinations?.archive) {
  const { openStoredLogs } = await import('../../src/worker/logs/stored-logs.js');
  const { access } = openStoredLogs({ clock, stateDirectory: dirname(file), reserve, statfs });
  setInterval(() => access.add(lines.take()?.access ?? []), 250);
}
