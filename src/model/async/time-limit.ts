import { ShoalError } from '../errors.js';
import type { Clock } from './clock.js';
import { startDeadline } from './stall-tolerant-clock.js';

/** The result of `work`, or `unavailable` after `limit_ms`. The work itself is not cancelled. */
export function withTimeLimit<T>(clock: Clock, limit_ms: number, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const expire = () => reject(new ShoalError('unavailable', `no response within ${limit_ms / 1000} s`));
    work.then(resolve, reject).finally(startDeadline(clock, limit_ms, expire));
  });
}
