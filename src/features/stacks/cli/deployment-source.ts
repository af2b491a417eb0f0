import { devNull } from 'node:os';
import type { CommandContext } from '../../../cli/base/context.js';
import type { DeploymentSource } from '../../../model/types.js';
import { gitRepositoryOf } from './git-commit.js';
import { relativePath } from './project/open-project.js';
import type { ProjectFiles } from './project-flags.js';

/** What the history keeps of where a deployment came from, so that `shoal deploy` notices another project or other files. */
export async function sourceOf(
  { env }: CommandContext,
  Directory: string,
  { files, envFiles = [] }: ProjectFiles,
): Promise<DeploymentSource> {
  const variables = envFiles.filter((path) => path !== devNull).map((path) => relativePath(path, Directory));
  return {
    Directory,
    Repository: await gitRepositoryOf(Directory, env),
    Files: files.map((path) => relativePath(path, Directory)),
    EnvFiles: variables.join() === '.env' ? [] : variables,
  };
}
