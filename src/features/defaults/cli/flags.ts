import type { ClusterFlags } from '../../../cli/base/command-line/cluster-flags.js';
import { booleanFlag, listFlag } from '../../../cli/base/command-line/flag.js';
import { CliError } from '../../../cli/base/errors.js';
import { dryRunFlag } from '../../../cli/base/output/dry-run.js';
import { defaultsFlag, requireDefaultsVersions } from '../../../cli/swarm/defaults-flag.js';
import { settingNames } from '../../../model/defaults/table.js';
import { changeDefaults } from './change-defaults.js';

const versionFlag = {
  ...defaultsFlag,
  usage: 'Adopt the default settings of this Shoal version, or "latest"; shows the changes and asks first',
  defaultText: undefined,
};
const confirmFlag = listFlag(
  'confirm',
  'Apply these settings although they need preparation, or a service depends on their present value',
  (text) => text.split(',').map((name) => name.trim()),
  { kind: 'settings', values: settingNames, isShoalOnly: true },
);
const yesFlag = booleanFlag('yes', 'With --defaults, do not prompt for confirmation', {
  short: 'y',
  isShoalOnly: true,
});
const flags = [versionFlag, confirmFlag, yesFlag];

/** The plan shows the effect of these, and of no others. */
const plannedFlags = [...settingNames, ...[...flags, dryRunFlag].map(({ name }) => name)];

export const defaultsFlags: ClusterFlags = {
  flags,
  async requestFields(context, values) {
    const isUsed = values.has(versionFlag) || values.has(confirmFlag);
    if (!isUsed && values.has(yesFlag)) throw new CliError('--yes needs --defaults', { exitCode: 125 });
    if (!isUsed) return {};
    await requireDefaultsVersions(context);
    return { Defaults: values.get(versionFlag), Confirm: values.get(confirmFlag)?.flat() };
  },
  async wrapUpdate(context, values, body, update) {
    const version = values.get(versionFlag);
    if (version === undefined) return update();
    const other = values.names().find((name) => !plannedFlags.includes(name));
    if (other)
      throw new CliError(`--${other} cannot be combined with --defaults: set it with a separate command`, {
        exitCode: 125,
      });
    const isConfirmed = values.get(yesFlag) ?? false;
    const hasOverrides = settingNames.some((name) => values.names().includes(name));
    await changeDefaults(context, { version, body, update, isConfirmed, hasOverrides, dryRun: values.get(dryRunFlag) });
  },
};
