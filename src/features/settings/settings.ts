import type { LabelMap, LabelRow } from '../../model/labels/label-row.js';
import { rowsOn } from '../../model/labels/label-table.js';

export interface Setting {
  /** Also the name of its flag of `swarm update`. */
  Name: string;
  Value: string;
  Source: 'default' | 'flag';
  Default: string;
  Effect: string;
}

export interface ClusterSettings {
  Settings: Setting[];
}

/** A setting is a label of the cluster that has a flag and a default. */
export const settingRows = (): LabelRow[] =>
  rowsOn('cluster').filter((row) => row.flag !== undefined && row.default !== undefined);

export function describeSetting({ name, flag, default: Default = '', help }: LabelRow, labels: LabelMap): Setting {
  const chosen = labels[name];
  return { Name: flag!, Value: chosen ?? Default, Source: chosen ? 'flag' : 'default', Default, Effect: help };
}
