import { setTimeout as sleep } from 'node:timers/promises';

const timeout_ms = 200_000;
const poll_ms = 250;
const pollTimeFactor = 10; // counting 100,000 tasks is work for a manager too: a tenth of its time at most, but for
const poll_ms_max = 1_500; // polls that were slow because the manager was busy

export async function waitForCount(
  what: string,
  count: () => Promise<number>,
  wanted: number,
  pause_ms = poll_ms,
): Promise<void> {
  const began = performance.now();
  for (let reported_ms = began; ;) {
    const asked = performance.now();
    const now = await count().catch(() => -1); // a manager may say that there is no leader
    const took_ms = performance.now() - asked;
    if (now === wanted) return;
    if (performance.now() - began > timeout_ms)
      throw new Error(`it did not come to be that ${what}: ${now} of ${wanted}`);
    if (performance.now() - reported_ms > 5_000) {
      reported_ms = performance.now();
      console.error(`${((reported_ms - began) / 1000).toFixed(0)} s: ${what}: ${now} of ${wanted}`);
    }
    await sleep(Math.min(Math.max(pause_ms, pollTimeFactor * took_ms), poll_ms_max));
  }
}

/** Now, as timestamps of processor profiles count: microseconds of the monotonic clock. */
export function profileTime(): number {
  return Math.round(Number(process.hrtime.bigint()) / 1000);
}
