import type { FeaturePlanning } from '../../manager/reconcile/feature-planning.js';
import { isEndingCronjob } from '../../model/service/cronjob.js';

export const schedulePlanning: FeaturePlanning = {
  // Runs of swarm-cronjob set the replicas. The previous spec may have the 0 of a compose file, which would remove the latest run with its logs.
  afterRollback: ({ Spec, PreviousSpec }) =>
    PreviousSpec?.Mode?.Replicated && [Spec, PreviousSpec].every(isEndingCronjob)
      ? { Spec: { ...PreviousSpec, Mode: Spec!.Mode } }
      : {},
};
