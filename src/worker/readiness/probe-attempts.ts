import { isBadResult, isExcused, isSuspect, mayBeStarting } from '../../model/task/probe.js';
import type { ProbeRequest } from '../../model/types.js';

/** A database restarts within this time. */
const errors_ms_max = 20_000;
/** A database is initialised within this time, and an application server, which gives 404 meanwhile, loads its application. */
const setUp_ms_max = 60_000;
/** Fewer errors in a row may be chance. */
const repeats_min = 3;

/** Turns the results of one request to one task into a verdict. */
export class ProbeAttempts {
  /** The last result that was no chance; '' until there is one. */
  result = '';
  hasPassed = false;
  hasFailed = false;
  /** Whether a further attempt has nothing to add. */
  isConclusive = false;
  #last = { result: '', repeats: 0, at_ms: 0, isExcused: false };
  #errors_ms = 0;
  #errorsInRow = 0;
  #hasBeenWorse = false;

  /** Whether the latest errors may still be chance. */
  get hasJustFailed(): boolean {
    return this.#errorsInRow > 0 && this.#errorsInRow < repeats_min;
  }

  /** `isRequired`: the task gets no traffic until it passes. */
  record(result: string, request: ProbeRequest, isRequired: boolean, at_ms: number): void {
    const last = this.#last;
    const isBad = isBadResult(result, request);
    const repeats = result === last.result ? last.repeats + 1 : 1;
    const now = { result, repeats, at_ms, isExcused: isRequired && isExcused(result, request) };
    this.#last = now;
    this.#errorsInRow = isBad ? this.#errorsInRow + 1 : 0;
    this.isConclusive = !isBad && (!isSuspect(result) || repeats >= repeats_min);
    if (this.isConclusive || repeats >= repeats_min) this.result = result;
    if (!isBad) {
      [this.hasPassed, this.hasFailed, this.#errors_ms] = [true, false, 0];
      return;
    }
    // A later outage of the old task does not clear a release that has failed.
    if (this.hasFailed) return;
    if (now.isExcused !== last.isExcused) this.#errors_ms = 0;
    else if (now.isExcused || (repeats > 1 && !mayBeStarting(result))) this.#errors_ms += at_ms - last.at_ms;
    if (now.isExcused) {
      // If the old task has only just begun to fail, the end of that outage will show whether this one works.
      const isAsBefore = this.result === result && result === request.FormerResult && !this.#hasBeenWorse;
      this.hasPassed ||= isAsBefore || this.#errors_ms >= errors_ms_max;
    } else {
      this.#hasBeenWorse ||= request.FormerResult !== '';
      const limit_ms = isRequired && result !== '404' ? errors_ms_max : setUp_ms_max;
      this.hasFailed = this.result === result && this.#errors_ms >= limit_ms;
    }
  }
}
