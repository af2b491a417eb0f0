import { keptSetting, overrideOf, settingText } from '../../model/defaults/settings.js';
import { defaultOf, type SettingName, settingTable } from '../../model/defaults/table.js';
import { rowsOn } from '../../model/labels/label-table.js';
import type { Cluster } from '../../model/types.js';
import type { Setting } from './responses.js';

export function describeSetting(Name: SettingName, cluster: Cluster | undefined): Setting {
  const { label, effect } = settingTable[Name];
  const isOverridden = overrideOf(Name, cluster?.Spec?.Labels) !== undefined;
  return {
    Name,
    Value: settingText(Name, cluster),
    Source: isOverridden ? 'flag' : keptSetting(Name, cluster) ? 'kept' : 'default',
    Flag: rowsOn('cluster').find(({ name }) => name === label)?.flag ?? '',
    Latest: defaultOf(Name),
    Effect: effect,
  };
}
