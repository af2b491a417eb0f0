/** What one scenario has had of a timed run. */
export interface Share<Name> {
  scenario: Name;
  seeds: number;
  failed: number;
  spent_ms: number;
}

interface TimedRun<Name> {
  /** Runs the scenario's seed with this index, from 0 on. */
  run(scenario: Name, index: number): Promise<'passed' | 'failed' | 'interrupted'>;
  isOver(): boolean;
  now_ms(): number;
}

/** Gives each seed to the scenario that has had the least time so far. */
export async function shareTime<Name>(
  scenarios: readonly Name[],
  { run, isOver, now_ms }: TimedRun<Name>,
): Promise<Share<Name>[]> {
  const shares = scenarios.map((scenario) => ({ scenario, seeds: 0, failed: 0, spent_ms: 0 }));
  while (!isOver()) {
    const share = shares.reduce((least, one) => (one.spent_ms < least.spent_ms ? one : least));
    const start_ms = now_ms();
    const outcome = await run(share.scenario, share.seeds);
    if (outcome === 'interrupted') break;
    share.seeds++;
    if (outcome === 'failed') share.failed++;
    share.spent_ms += now_ms() - start_ms;
  }
  return shares;
}
