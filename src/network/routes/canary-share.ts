import type { CanaryShare, Service } from '../../model/types.js';

type Share = CanaryShare | null | undefined;

export function canaryShareOf(service: Service | undefined): { Canaries?: CanaryShare } {
  const status = service?.CanaryStatus;
  return status && status.TaskIDs.length > 0 ? { Canaries: { TaskIDs: status.TaskIDs, Percent: status.Share } } : {};
}

/** Endpoints that take turns. */
export interface EndpointGroup<T> {
  endpoints: readonly T[];
  /** Of new connections; undefined: the rest. */
  percent?: number;
}

/** The canaries and the others; one group where only one kind gets connections. Either kind gets all while there is none of the other. */
export function groupByShare<T>(
  endpoints: readonly T[],
  share: Share,
  taskIDOf: (endpoint: T) => string,
): EndpointGroup<T>[] {
  if (!share) return [{ endpoints }];
  const canaries = endpoints.filter((one) => share.TaskIDs.includes(taskIDOf(one)));
  const others = endpoints.filter((one) => !canaries.includes(one));
  if (canaries.length === 0 || others.length === 0) return [{ endpoints }];
  if (share.Percent === 0) return [{ endpoints: others }];
  if (share.Percent >= 100) return [{ endpoints: canaries }];
  return [{ endpoints: canaries, percent: share.Percent }, { endpoints: others }];
}

/** Without the endpoints whose share is none: their connections are drained like those of tasks that stop. */
export function withShare<T>(endpoints: T[], share: Share, taskIDOf: (endpoint: T) => string): T[] {
  return share ? groupByShare(endpoints, share, taskIDOf).flatMap((group) => group.endpoints) : endpoints;
}
