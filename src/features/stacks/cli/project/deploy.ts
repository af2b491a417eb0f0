import type { CommandSpec } from '../../../../cli/base/command-line/command.js';
import { repeatFlags } from '../../../../cli/base/command-line/repeat-flags.js';
import { CliError } from '../../../../cli/base/errors.js';
import { dryRunFlag } from '../../../../cli/base/output/dry-run.js';
import { getStackRoutes } from '../../../https/cli/sites.js';
import { detachFlag } from '../apply/follow.js';
import { deployFiles, lastingFlags, stackDeploy } from '../deploy.js';
import { composeFileFlag } from '../project-flags.js';
import { checkDefaults } from './check-defaults.js';
import { confirmDroppedHosts, servedHostsOf, warnOfDroppedHosts } from './dropped-hosts.js';
import { announceTarget, fileFlag, projectNameFlag, requireProject } from './open-project.js';
import { printAddresses } from './print-addresses.js';

export const projectDeploy: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [fileFlag, projectNameFlag, ...stackDeploy.flags.filter((flag) => flag !== composeFileFlag)],
  async run(context, values) {
    const found = await requireProject(context, values, '--file');
    await announceTarget(context, found);
    const getRoutes = () => getStackRoutes(context, found.stack);
    const served = (await servedHostsOf(getRoutes())) ?? [];
    let routes: ReturnType<typeof getRoutes> | undefined;
    try {
      const serves = await deployFiles(context, values, {
        ...found,
        defaultBuildMode: 'sources',
        commandWith: (flag) =>
          `shoal deploy ${flag}${repeatFlags(values, [fileFlag, projectNameFlag, ...lastingFlags])}`,
        check: (loaded) => checkDefaults(context, values, found, loaded),
        checkPlan: ({ services }, kept) =>
          confirmDroppedHosts(context, found.stack, {
            served,
            specs: services.map(([spec]) => spec),
            kept,
            isDryRun: values.has(dryRunFlag),
          }),
      });
      if (!serves) return;
      routes = getRoutes();
      await routes
        .then((rows) => printAddresses(context, found.stack, rows, { waits: !values.get(detachFlag) }))
        .catch((thrown: unknown) => {
          if (!(thrown instanceof CliError)) throw thrown;
          context.err.write(`Warning: the stack was deployed, but its URLs are unknown: ${thrown.message}\n`);
        });
    } finally {
      if (served.length > 0)
        warnOfDroppedHosts(context, found.stack, served, await servedHostsOf(routes ?? getRoutes()));
    }
  },
};
