import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag } from '../../../cli/base/command-line/flag.js';
import { CliError } from '../../../cli/base/errors.js';
import { dryRunFlag } from '../../../cli/base/output/dry-run.js';
import { requireLinux } from '../../../cli/base/require-linux.js';
import { localSocket } from '../../../cli/upgrade/daemon-process.js';
import { upgrade, upgradeFlags, upgradeTimeout_ms } from '../../../cli/upgrade/upgrade.js';
import { tryRun } from '../../../lab/run.js';
import {
  checkUpgrade,
  describeCheck,
  describeMigration,
  upgradeRefusal,
} from '../../../migrations/check/check-upgrade.js';
import { installedBuild } from '../../../model/build.js';
import { newestLevel } from '../../../model/feature-level.js';
import { thisInstallation } from '../package/installation.js';
import { RealUpgradeMeans } from './real-means.js';
import { RemoteUpgradeMeans } from './remote-means.js';
import { upgradeAllNodes } from './upgrade-all.js';

const allFlag = booleanFlag(
  'all',
  "Upgrade all nodes to this machine's installed version, one at a time, managers first",
);
const yesFlag = booleanFlag(
  'yes',
  'With --all, do not prompt before upgrading the last manager, after which managers cannot be downgraded',
  {
    short: 'y',
  },
);
const planFlag = {
  ...dryRunFlag,
  isShoalOnly: false,
  usage:
    'Check whether the upgrade can start, without changing anything; with --all, show the plan (--dry-run=json for JSON)',
};

const noOverride =
  'With --all, --force does not ignore this. To upgrade anyway, run "shoal upgrade --force" on each node.';

/** `shoal upgrade`, and with --all the same for every node. */
export const upgradeCommand: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [allFlag, planFlag, yesFlag, ...upgrade.flags],
  async run(context, values) {
    const { check, force, format, quiet } = upgradeFlags;
    if (values.has(planFlag)) values.set(check, 'true');
    if (values.get(planFlag) === 'json' && !values.has(format)) values.set(format, 'json');
    if (!values.get(allFlag)) {
      if (values.get(yesFlag))
        throw new CliError('--yes needs --all: upgrading a single node does not prompt for confirmation', {
          exitCode: 125,
        });
      if (context.client.host.startsWith('ssh://'))
        throw new CliError(
          'run this command on the node itself, with -H unix://PATH\nTo upgrade the whole cluster from this machine, add --all.',
        );
      requireLinux('upgrade');
      return upgrade.run(context, values, []);
    }
    const { host } = context.client;
    const isRemote = host.startsWith('ssh://');
    if (isRemote && !values.get(quiet)) context.err.write(`Using cluster ${host}\n`);
    if (!isRemote) localSocket(context); // the files here must be those of the node that is asked
    const safety = await checkUpgrade({ ...context, ...(!isRemote && { runOnNode: tryRun }) });
    // Despite --force, which two managers always need.
    if (safety.obstacles.length > 0) throw upgradeRefusal(safety, !isRemote, noOverride);
    if (!values.get(quiet)) context.err.write(describeCheck(safety));
    const target = {
      ...installedBuild(),
      ...(isRemote ? { Kind: 'deb' } : thisInstallation()),
      FeatureLevel: newestLevel,
    };
    const means = new (isRemote ? RemoteUpgradeMeans : RealUpgradeMeans)(context, target.Kind);
    try {
      await upgradeAllNodes(context, means, target, {
        isDryRun: values.get(check) ?? false,
        isConfirmed: values.get(yesFlag) ?? false,
        isQuiet: values.get(quiet) ?? false,
        format: values.get(format) ?? '',
        force: values.get(force) ?? false,
        timeout_ms: upgradeTimeout_ms(values),
      });
      // On a node, its own upgrade has printed this.
      if (isRemote && !values.get(check)) context.err.write(await describeMigration(context, safety));
    } finally {
      await means.removePackage();
    }
  },
};
