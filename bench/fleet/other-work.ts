import { setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

// A process that takes the share of one core that its argument names, ahead of the daemons, until its parent is gone.

const burst_ms = 20;
const share = Number(process.argv[2]);

function used_ms(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

setPriority(-20);
while (process.connected) {
  const began_ms = performance.now();
  const until_ms = used_ms() + burst_ms;
  while (used_ms() < until_ms);
  await sleep(Math.max(0, began_ms + burst_ms / share - performance.now()));
}
