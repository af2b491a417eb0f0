import type { FeaturePlanning } from '../../manager/reconcile/feature-planning.js';
import { followedImageAfterRollback } from './followed-image.js';

export const imageUpdatePlanning: FeaturePlanning = {
  afterRollback: (service, now_ms, reasons) => ({
    FollowedImage: followedImageAfterRollback(service, service.PreviousSpec, now_ms, reasons),
  }),
};
