import type { RequestCounts } from '../../manager/usage/service-load.js';
import { type CanaryCounts, failMoreOften } from '../canaries/failure-rates.js';
import { countIncreases } from '../canaries/request-tally.js';

/** As often as nodes are polled. */
export const sample_ms = 2_000;

/**
 * A release must be worse in every slice of one window, which ends now. So good minutes hide nothing, and a burst of errors fails nothing: one of 12 s
 * cannot touch eight samples. Longer slices show smaller differences, and those of quiet sites.
 */
const windows = [
  { slices: 8, samplesEach: 1 },
  { slices: 5, samplesEach: 2 },
  { slices: 6, samplesEach: 4 },
  { slices: 7, samplesEach: 8 }, // three bursts half a minute apart can touch six
  { slices: 6, samplesEach: 20 },
];
const samples_max = Math.max(...windows.map(({ slices, samplesEach }) => slices * samplesEach));
/** Fewer may be those of one visitor. */
const failures_min = 20;
/** However few requests the old release had, its true error rate is taken to be at most this much above the counted one. */
const uncertainty_max = 0.15;
/** This many failures of the old release may be chance. Among a handful of requests, they would excuse a release that fails half. */
const chanceFailures = 3;

type Counts = Pick<CanaryCounts, 'Requests' | 'FailedRequests'>;
/** The other requests are those that tasks of the old release got at the same time. */
type Sample = CanaryCounts & { at_ms: number };

/** The requests to a release over time. */
export class RequestSamples {
  /** Before the release. */
  baseline: Counts = { Requests: 0, FailedRequests: 0 };
  /** The share of requests that the release may fail more. */
  tolerance = 0;
  /** Only those with requests, the newest first. */
  #samples: Sample[] = [];
  #seen: ReadonlyMap<string, RequestCounts> | undefined;

  /** `totals`: by task. The first call only sets the starting point. */
  add(
    totals: ReadonlyMap<string, RequestCounts>,
    taskIDs: readonly string[],
    formerTaskIDs: readonly string[],
    at_ms: number,
  ): void {
    const counts = countIncreases(this.#seen ?? totals, totals, taskIDs, formerTaskIDs);
    this.#seen = totals;
    if (counts.Requests + counts.FailedRequests > 0)
      this.#samples = [{ at_ms, ...counts }, ...this.#samples.slice(0, samples_max - 1)];
  }

  forgetUntil(time_ms: number): void {
    this.#samples = this.#samples.filter(({ at_ms }) => at_ms > time_ms);
  }

  isFailingNow(now_ms: number): boolean {
    const recent = this.#samples.filter(({ at_ms }) => now_ms - at_ms < 5 * sample_ms);
    return this.exceedsBaseline(sumOf(recent), 'final');
  }

  /** The requests that show the release to be worse, if there are any. */
  judge(): Counts | undefined {
    for (const { slices, samplesEach } of windows) {
      if (this.#samples.length < slices * samplesEach) break;
      const all = sumOf(this.#samples.slice(0, slices * samplesEach));
      if (all.FailedRequests < failures_min || !failMoreOften(all, this.tolerance, 'early')) continue;
      const isLasting = Array.from({ length: slices }, (_, at) =>
        sumOf(this.#samples.slice(at * samplesEach, (at + 1) * samplesEach)),
      ).every((slice) => this.exceedsBaseline(slice, 'final'));
      if (isLasting && this.exceedsBaseline(all, 'early')) return all;
    }
    return undefined;
  }

  exceedsBaseline(counts: Counts, when: 'early' | 'final'): boolean {
    const { Requests, FailedRequests } = this.baseline;
    const compared = { ...counts, OtherRequests: Requests, OtherFailedRequests: FailedRequests };
    const highestRate = Math.max(0, FailedRequests - chanceFailures) / Math.max(1, Requests) + uncertainty_max;
    if (failMoreOften({ ...compared, OtherRequests: 0 }, highestRate + this.tolerance, when)) return true;
    return Requests > 0 && failMoreOften(compared, this.tolerance, when);
  }
}

function sumOf(samples: readonly Sample[]): CanaryCounts {
  const total = (field: keyof CanaryCounts) => samples.reduce((sum, sample) => sum + sample[field], 0);
  return {
    Requests: Math.max(total('Requests'), total('FailedRequests')), // a slow request fails in a later sample
    FailedRequests: total('FailedRequests'),
    OtherRequests: total('OtherRequests'),
    OtherFailedRequests: total('OtherFailedRequests'),
  };
}
