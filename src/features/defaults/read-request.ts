import type { JSONBody } from '../../api/http/request-body.js';
import { type SettingName, settingNames } from '../../model/defaults/table.js';
import { parseDefaultsVersion } from '../../model/defaults/versions.js';
import { ShoalError } from '../../model/errors.js';
import { featureLevelOf, managersBelow, newestLevel, versionOfLevel } from '../../model/feature-level.js';
import type { LabelMap } from '../../model/labels/label-row.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import { quotedValue } from '../../model/validate/check.js';
import type { View } from '../../store/view.js';
import type { SettingsRequest } from './plan-settings.js';

/** Reads the fields `Defaults` and `Confirm` of a request. */
export function readSettingsRequest(view: View, labels: LabelMap, body: JSONBody): SettingsRequest {
  const text = body.string('Defaults');
  const version = text === '' ? undefined : parseDefaultsVersion(text);
  // An older manager would not know the version, or its settings.
  if (version) requireUpgradedManagers(view, newestLevel, 'changing the defaults version');
  return { labels, version, confirmed: body.strings('Confirm').map(parseSettingName) };
}

function parseSettingName(text: string): SettingName {
  const name = settingNames.find((one) => one === text);
  if (name !== undefined) return name;
  throw new ShoalError(
    'invalid-argument',
    `cannot confirm ${quotedValue(text)}: expected the name of a setting from "shoal swarm settings"`,
  );
}

export function requireUpgradedManagers(view: View, level: number, action: string): void {
  if (featureLevelOf(view.cluster()) >= level) return;
  const older = abbreviatedList(managersBelow(view.list('Node'), level).map(nodeDisplayName));
  const remedy = older === '' ? 'try again when all of them are connected' : `upgrade ${older} first`;
  throw new ShoalError(
    'failed-precondition',
    `${action} needs Shoal ${versionOfLevel(level)} on all managers: ${remedy}`,
  );
}
