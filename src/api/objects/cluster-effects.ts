import type { PreviewChange } from '../../model/types.js';

/** What follows from a change of the cluster's settings, besides the change itself. */
export interface ClusterEffects {
  /** For a dry run. */
  changes: PreviewChange[];
  warnings: string[];
}
