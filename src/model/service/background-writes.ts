import type { Service } from '../types.js';

// The leader writes a service by itself: it scales it, starts its runs, counts the requests to its canaries, gives it ports and addresses, and notes how far its update
// is. A user's change must not fail for that.

/** The service as it is to be stored by such a write, whose transaction has the time `At`. */
export function asBackgroundWrite(service: Service, At: string): Service {
  return { ...service, BackgroundWrites: { At, BaseVersion: oldestValidVersion(service) } };
}

/** The service as a plan writes it. An update that has failed is no background write: the next change would continue it, or undo its rollback. */
export function asPlannedWrite(before: Service, after: Service, At: string): Service {
  const changed = (Object.keys(after) as (keyof Service)[]).filter((field) => after[field] !== before[field]);
  const isProgress =
    changed.every((field) =>
      ['Endpoint', 'UpdateStatus', 'StartedSpecVersion', 'JobRuns', 'CanaryStatus'].includes(field),
    ) &&
    !(before.CanaryStatus?.State !== 'failed' && after.CanaryStatus?.State === 'failed') &&
    !(changed.includes('UpdateStatus') && after.UpdateStatus?.State.endsWith('paused'));
  return isProgress ? asBackgroundWrite(after, At) : { ...after, BackgroundWrites: null };
}

/** Whether a client that read this version has missed nothing but background writes. */
export function isUpToDate(service: Service, version: number): boolean {
  return version >= oldestValidVersion(service) && version <= (service.Version?.Index ?? 0);
}

function oldestValidVersion({ BackgroundWrites, UpdatedAt, Version }: Service): number {
  return BackgroundWrites?.At === UpdatedAt ? BackgroundWrites.BaseVersion : (Version?.Index ?? 0);
}
