import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag } from '../../../cli/base/command-line/flag.js';
import { withoutBuildSecrets } from '../../../compose/convert/files.js';
import { planStack } from '../../../compose/convert/plan.js';
import { withPreStartJobs } from '../../../compose/convert/pre-start.js';
import { loadProject } from '../../../compose/load.js';
import { printProject } from '../../../compose/print.js';
import { requestedProfiles, selectProfiles } from '../../../compose/project.js';
import { composeFilesOf, envFileFlag, profileFlag, projectFlags } from './project-flags.js';
import { surroundingsOf } from './surroundings.js';

const skipInterpolationFlag = booleanFlag('skip-interpolation', 'Skip interpolation and output only merged config');
/** The shortest possible stack name, so that names are not rejected for their length. */
const anyName = 's';

export const stackConfig: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [...projectFlags, skipInterpolationFlag],
  async run(context, values) {
    const skipInterpolation = values.get(skipInterpolationFlag) ?? false;
    const loaded = await loadProject(surroundingsOf(context), composeFilesOf(context, values), {
      skipInterpolation,
      envFiles: values.get(envFileFlag),
      profiles: values.get(profileFlag),
    });
    const profiles = requestedProfiles(loaded, values.get(profileFlag));
    const { project } = selectProfiles(loaded, profiles);
    // Unreplaced variables cannot be validated.
    if (!skipInterpolation)
      await planStack(surroundingsOf(context), anyName, withPreStartJobs(withoutBuildSecrets(project, project)));
    project.notes.print(context, project.services);
    context.out.write(printProject(project, !skipInterpolation));
  },
};
