import { defaultsFields } from '../../src/model/defaults/versions.js';
import { newestLevel } from '../../src/model/feature-level.js';

/** The feature level and the defaults of a cluster that was created at that level. Every harness starts with them. */
export function newClusterFields(FeatureLevel: number = newestLevel) {
  if (FeatureLevel >= newestLevel) return { FeatureLevel, ...defaultsFields() };
  return { FeatureLevel, ...defaultsFields(FeatureLevel >= 5 ? '0.4' : FeatureLevel >= 3 ? '0.3' : '0.1') };
}
