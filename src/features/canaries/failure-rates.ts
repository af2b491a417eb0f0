import type { CanaryStatus } from '../../model/types.js';

export type CanaryCounts = Pick<CanaryStatus, 'Requests' | 'FailedRequests' | 'OtherRequests' | 'OtherFailedRequests'>;

/**
 * Standard deviations by which failure rates must differ. Before the end of the observation they are compared again and again, so chance has many
 * tries. At its end a doubtful update should rather stop.
 */
const confidence = { early: 3, final: 1.3 };

/** Whether the canaries fail a larger share of their requests than the other tasks, by more than `tolerance` and than chance explains. */
export function failMoreOften(counts: CanaryCounts, tolerance: number, when: keyof typeof confidence): boolean {
  const { Requests, FailedRequests, OtherRequests, OtherFailedRequests } = counts;
  if (FailedRequests === 0) return false;
  const deviations = confidence[when];
  const othersAtMost = OtherRequests === 0 ? 0 : wilsonBound(OtherFailedRequests, OtherRequests, deviations);
  return wilsonBound(FailedRequests, Requests, -deviations) > othersAtMost + tolerance;
}

/** An end of Wilson's score interval for a proportion: the upper one for a positive `z`. It holds for few requests, too. */
function wilsonBound(failed: number, requests: number, z: number): number {
  const variance = (failed * Math.max(0, requests - failed)) / requests + z ** 2 / 4;
  return (failed + z ** 2 / 2 + z * Math.sqrt(variance)) / (requests + z ** 2);
}
