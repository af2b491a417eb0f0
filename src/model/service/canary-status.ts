import type { ApiType } from '../encoding/api-type.js';
import type { Explanation } from '../reasons/reasons.js';
import type { CanaryStatus, Reason, Service, TaskSpec } from '../types.js';

/** The status of canaries that hold up an update: they are neither promoted nor taken back. */
export type OpenCanaries = CanaryStatus & { StableSpec: TaskSpec };

export function openCanariesOf({ CanaryStatus: status }: Pick<Service, 'CanaryStatus'>): OpenCanaries | undefined {
  return status?.StableSpec ? (status as OpenCanaries) : undefined;
}

/** The fields of canaries that have proved nothing yet. */
export const untriedCanaries = {
  State: 'starting',
  Message: '',
  Reasons: [] as Reason[],
  Share: 0,
  ObservedSince: '',
  Requests: 0,
  FailedRequests: 0,
  OtherRequests: 0,
  OtherFailedRequests: 0,
} as const;

/** From now on they are tasks like any other, and the update goes on. */
export function promoted(status: CanaryStatus, Message: string): CanaryStatus {
  return { ...status, State: 'promoted', Message, Reasons: [], Share: 0, TaskIDs: [], Slots: [], StableSpec: null };
}

export function failedCanaries(status: CanaryStatus, { text, reasons }: Explanation): CanaryStatus {
  return { ...status, State: 'failed', Message: text, Reasons: reasons, Share: 0 };
}

/** `3 of 120 requests to canaries failed, 0 of 1080 to the others` */
export function describeCanaryRequests(status: ApiType<Omit<CanaryStatus, 'StableSpec'>>): string {
  const { Requests = 0, FailedRequests = 0, OtherRequests = 0, OtherFailedRequests = 0 } = status;
  if (Requests === 0) return 'no request to canaries was counted';
  return `${FailedRequests} of ${Requests} requests to canaries failed, ${OtherFailedRequests} of ${OtherRequests} to the others`;
}

/** What the running update of a service waits for; undefined if that is not its canaries. */
export function canaryProgress(service: Service): { Message: string; AwaitsUser?: true } | undefined {
  const { CanaryStatus: status, UpdateStatus, Spec } = service;
  if (!status || UpdateStatus?.State !== 'updating' || Spec?.Mode?.Replicated?.Replicas === 0) return undefined;
  const counts = describeCanaryRequests(status);
  switch (status.State) {
    case 'starting':
      return { Message: 'canaries are starting' };
    case 'observing':
      return { Message: `canaries get ${status.Share}% of new traffic; ${status.Message || counts}` };
    case 'passed':
      return {
        Message: `canaries have passed (${counts}); to continue: shoal service promote ${Spec?.Name}`,
        AwaitsUser: true,
      };
    case 'failed':
      return { Message: status.Message };
    default:
      return undefined;
  }
}
