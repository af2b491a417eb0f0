import type { CommandSpec } from '../../../../cli/base/command-line/command.js';
import { repeatFlags } from '../../../../cli/base/command-line/repeat-flags.js';
import { CliError } from '../../../../cli/base/errors.js';
import { detachFlag } from '../apply/follow.js';
import { deployFiles, lastingFlags, stackDeploy } from '../deploy.js';
import { composeFileFlag } from '../project-flags.js';
import { checkDefaults } from './check-defaults.js';
import { getServedHosts, warnOfDroppedHosts } from './dropped-hosts.js';
import { announceTarget, fileFlag, projectNameFlag, requireProject } from './open-project.js';
import { printAddresses } from './print-addresses.js';

export const projectDeploy: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [fileFlag, projectNameFlag, ...stackDeploy.flags.filter((flag) => flag !== composeFileFlag)],
  async run(context, values) {
    const found = await requireProject(context, values, '--file');
    await announceTarget(context, found);
    const hosts = await getServedHosts(context, found.stack);
    try {
      const serves = await deployFiles(context, values, {
        ...found,
        defaultBuildMode: 'sources',
        commandWith: (flag) =>
          `shoal deploy ${flag}${repeatFlags(values, [fileFlag, projectNameFlag, ...lastingFlags])}`,
        check: (loaded) => checkDefaults(context, values, found, loaded),
      });
      if (!serves) return;
      await printAddresses(context, found.stack, { waits: !values.get(detachFlag) }).catch((thrown: unknown) => {
        if (!(thrown instanceof CliError)) throw thrown;
        context.err.write(`Warning: the stack was deployed, but its URLs are unknown: ${thrown.message}\n`);
      });
    } finally {
      await warnOfDroppedHosts(context, found.stack, hosts);
    }
  },
};
