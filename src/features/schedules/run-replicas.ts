import { isEndingCronjob } from '../../model/service/cronjob.js';
import type { ServiceSpec } from '../../model/types.js';

/**
 * Runs of swarm-cronjob set the replicas, so `next` gets those of `current`. The 0 of a compose file would remove the latest run with its logs, and
 * other replicas of a previous spec would start one. Undefined unless both specs are of such a service.
 */
export const withReplicasOfRuns = (next: ServiceSpec | null, current: ServiceSpec | null): ServiceSpec | undefined =>
  next?.Mode?.Replicated && [next, current].every(isEndingCronjob) ? { ...next, Mode: current!.Mode } : undefined;
