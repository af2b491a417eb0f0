import type { FeaturePlanning } from '../../manager/reconcile/feature-planning.js';
import { withReplicasOfRuns } from './run-replicas.js';

export const schedulePlanning: FeaturePlanning = {
  afterRollback: (service) => {
    const Spec = withReplicasOfRuns(service.PreviousSpec, service.Spec);
    return Spec ? { Spec } : {};
  },
};
