import type { Cluster } from '../types.js';
import type { LabelRow } from './label-row.js';

/** The value that the cluster's label gives the setting, or its default. */
export const clusterSetting = <T>(row: LabelRow<T, never>, cluster: Cluster | undefined): T =>
  row.read(cluster?.Spec?.Labels);
