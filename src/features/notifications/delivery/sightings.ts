import type { Problem } from '../../../model/status/report.js';
import type { NotifiedProblem } from '../../../model/types.js';

/** A problem is told once it has been there for so long. A restart of a daemon, or an election, is over sooner. */
export const settle_ms = 10_000;
/** It is over once it has stayed away for so long, and for four times as long after each return. */
const quiet_ms_min = 30_000;
export const quiet_ms_max = 64 * quiet_ms_min;

export const quiet_ms = (returns: number): number => Math.min(quiet_ms_min * 4 ** returns, quiet_ms_max);

export interface Sighting {
  /** As it was seen last. */
  problem: Problem;
  since_ms: number;
  /** In all, so that a problem which comes and goes is told too. */
  present_ms: number;
  /** 0: it is there now. */
  away_ms: number;
}

/**
 * What one leader has seen of problems. Only time that it has watched counts, so neither a new leader nor a clock that jumps makes a problem begin
 * or end early.
 */
export class Sightings {
  readonly #byID = new Map<string, Sighting>();
  #watched_ms = 0;

  /** `step_ms`: the time that was watched since the last call; more than 0. */
  record(problems: readonly Problem[], now_ms: number, step_ms: number): void {
    const present = new Set(problems.map(({ ID }) => ID));
    for (const [id, sighting] of this.#byID) {
      if (!present.has(id)) sighting.away_ms += step_ms;
      if (sighting.away_ms > quiet_ms_max) this.#byID.delete(id);
    }
    for (const problem of new Map(problems.map((one) => [one.ID, one])).values()) {
      const known = this.#byID.get(problem.ID);
      const goesOn = known !== undefined && known.away_ms < quiet_ms_min;
      const [since_ms, present_ms] = goesOn ? [known.since_ms, known.present_ms + step_ms] : [now_ms, 0];
      this.#byID.set(problem.ID, { problem, since_ms, present_ms, away_ms: 0 });
    }
    this.#watched_ms += step_ms;
  }

  get(id: string): Sighting | undefined {
    return this.#byID.get(id);
  }

  present(): Sighting[] {
    return [...this.#byID.values()].filter(({ away_ms }) => away_ms === 0);
  }

  /** At least so long. */
  away_ms(id: string): number {
    return this.#byID.get(id)?.away_ms ?? this.#watched_ms;
  }
}

/** All that the leader knows of problems at one moment. */
export interface Outlook {
  all: Sightings;
  /** Of the same problems, the time in which they were errors. */
  errors: Sightings;
  /** Of those that several services share, the time in which each service had them. */
  shares: Sightings;
  /** Whether a label keeps it from being told. */
  isMuted(problem: Pick<Problem, 'Facts'>): boolean;
}

/** Has a stored problem in its latest words; undefined if this leader has not seen it. */
export function sightingOf({ all, errors }: Outlook, { ID, Severity }: NotifiedProblem): Sighting | undefined {
  return (Severity === 'error' ? errors : all).get(ID);
}
