import { setTimeout as sleep } from 'node:timers/promises';

type Check<T> = () => T | Promise<T>;

/** Below mocha's limit, whose error would not name the problem, and long enough for a machine with ten times the work it can do. */
const limit_ms_default = 120_000;

/** Waits until `holds`. `what` names the condition when time runs out. An error ends the wait. */
export function eventually(holds: Check<boolean>, what: string, limit_ms?: number): Promise<void>;
/** The same for a condition whose source names it well enough. */
export function eventually(holds: () => boolean): Promise<void>;
/** Waits until `findProblem` returns undefined. A rejection is a problem too; the last problem becomes the error when time runs out. */
export function eventually(findProblem: Check<string | undefined>, limit_ms?: number, pause_ms?: number): Promise<void>;
export async function eventually(
  check: Check<boolean | string | undefined>,
  ...rest: (string | number | undefined)[]
): Promise<void> {
  const what = typeof rest[0] === 'string' ? rest.shift() : undefined;
  const [limit_ms = limit_ms_default, pause_ms] = rest as (number | undefined)[];
  const start = performance.now();
  let before = '';
  for (;;) {
    const began = performance.now();
    const result = await resultOrTimeout(check(), start + limit_ms - began).catch((error: Error) => {
      if (what !== undefined) throw error;
      return error?.message ?? String(error);
    });
    if (result === true || (result === undefined && what === undefined)) return;
    const problem = result || `waiting for: ${what ?? check}`;
    const now = performance.now();
    if (now > start + limit_ms) throw new Error(`still after ${limit_ms} ms: ${problem}${before}`);
    before = `; the check before: ${problem}`;
    // Checks must not take CPU time from the system under test: a pause is three times as long as the check took.
    await sleep(Math.max(pause_ms ?? Math.min(50, 5 + (now - start) / 20), Math.min(1000, 3 * (now - began))));
  }
}

async function resultOrTimeout<T>(result: T | Promise<T>, limit_ms: number): Promise<T | string> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string>((resolve) => {
    // The last check is usually cut off by the limit. Only the time tells that from one that hangs.
    const left_ms = Math.max(0, Math.round(limit_ms));
    timer = setTimeout(() => resolve(`the last check did not finish in the ${left_ms} ms that were left`), left_ms);
  });
  try {
    return await Promise.race([result, late]);
  } finally {
    clearTimeout(timer);
  }
}
