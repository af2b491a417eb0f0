import { type FlagValues, listFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { filesOfEnvironment } from '../../../cli/project/find-project.js';
import { keysWithPreStartJobs, withPreStartJobs } from '../../../compose/convert/pre-start.js';
import { loadProject } from '../../../compose/load.js';
import { type Project, requestedProfiles, selectProfiles } from '../../../compose/project.js';
import { type Reload, readAsDockerStack, withRepeatableInput } from './readings/former-readings.js';
import { surroundingsOf } from './surroundings.js';

export const composeFileFlag = {
  ...listFlag('compose-file', 'Path to a Compose file, or "-" to read from stdin', (path) => path, {
    short: 'c',
    values: 'file',
  }),
  kind: 'strings',
  parse: (paths: string, before: string[] = []) => [...before, ...paths.split(',')],
};

export const profileFlag = {
  ...listFlag(
    'profile',
    'Enable the services of a profile, "*" for all (also set by COMPOSE_PROFILES)',
    (name) => name,
  ),
  kind: 'strings',
  isShoalOnly: true,
};

export const envFileFlag = {
  ...listFlag('env-file', 'Read variables of the Compose file from a file instead of .env', (path) => path),
  isShoalOnly: true,
};

/** Flags that select what is deployed. */
export const projectFlags = [composeFileFlag, envFileFlag, profileFlag];

/** The files of --compose-file, or those that COMPOSE_FILE names. */
export function composeFilesOf({ env }: CommandContext, values: FlagValues): readonly string[] {
  return values.get(composeFileFlag) ?? filesOfEnvironment(env);
}

export interface ProjectFiles {
  files: readonly string[];
  envFiles: readonly string[] | undefined;
}

export const projectFilesOf = (context: CommandContext, values: FlagValues): ProjectFiles => ({
  files: composeFilesOf(context, values),
  envFiles: values.get(envFileFlag),
});

/**
 * Loads the project that the flags select for a stack, and says what was left out. `names` are the keys of all services, with those of profiles that are
 * not enabled; `readFormer` gives what `docker stack` makes of the same files.
 */
export async function loadSelectedProject(
  context: CommandContext,
  values: FlagValues,
  stack: string,
  { files, envFiles } = projectFilesOf(context, values),
): Promise<{ project: Project; names: string[]; readFormer: () => Promise<Project | undefined> }> {
  const options = { envFiles, profiles: values.get(profileFlag), projectName: stack };
  const repeatable = withRepeatableInput(context);
  const reload: Reload = (within, others) => loadProject(surroundingsOf(within), files, { ...options, ...others });
  const loaded = await reload(repeatable, {});
  const { project, skipped } = selectProfiles(loaded, requestedProfiles(loaded, values.get(profileFlag)));
  if (skipped.length > 0) {
    context.err.write(`Skipping services of profiles that are not enabled (--profile): ${skipped.join(', ')}\n`);
  }
  if (loaded.name !== undefined && loaded.name !== stack) {
    context.err.write(`Ignoring the project name ${loaded.name} of the file: the stack is named ${stack}\n`);
  }
  return {
    project: withPreStartJobs(project),
    names: keysWithPreStartJobs(loaded),
    readFormer: () => readAsDockerStack(repeatable, loaded, options.envFiles ?? [], reload),
  };
}
