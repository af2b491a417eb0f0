import type { FeaturePlanning } from '../../manager/reconcile/feature-planning.js';
import { labelledHttpPorts } from './publishing/labelled-ports.js';
import { hasLostHttpHosts } from './routes/claims.js';

export const httpPlanning: FeaturePlanning = {
  routedPorts: labelledHttpPorts,
  blocksRollback: (view, service, previous) =>
    hasLostHttpHosts(view.cluster(), [...view.list('Service')], service, previous),
};
