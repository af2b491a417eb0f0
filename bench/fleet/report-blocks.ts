import { openSync, readSync } from 'node:fs';

// Loaded before a manager (`--import`). Writes a line for each long gap between two runs of a timer: its length, the same without the time in which the
// thread waited for a core, and its end as CPU profiles count. The fleet shares a few cores, so only the second is the manager's own doing.

const period_ms = 10;
const reported_ms_min = 25;

const statistics = openSync('/proc/thread-self/schedstat', 'r');
const buffer = Buffer.alloc(100);

function sample() {
  const [, waited_ns] = buffer.toString('latin1', 0, readSync(statistics, buffer, 0, buffer.length, 0)).split(' ');
  return { at_ms: Number(process.hrtime.bigint()) / 1e6, waited_ms: Number(waited_ns) / 1e6 };
}

let last = sample();
setInterval(() => {
  const now = sample();
  const gap_ms = now.at_ms - last.at_ms;
  const figures = [gap_ms, gap_ms - (now.waited_ms - last.waited_ms), now.at_ms * 1000];
  if (gap_ms >= reported_ms_min) console.log(`blocked: ${figures.map(Math.round).join(' ')}`);
  last = now;
}, period_ms).unref();
