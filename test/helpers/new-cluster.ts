import { newestLevel } from '../../src/model/feature-level.js';

/** What marks a cluster as one that this build has created, and that needs no migration. Every harness starts with it. */
export const newClusterFields = (): { FeatureLevel: number } => ({ FeatureLevel: newestLevel });
