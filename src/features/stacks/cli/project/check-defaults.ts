import { existsSync } from 'node:fs';
import { devNull } from 'node:os';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { FlagValues } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import type { FoundProject } from '../../../../cli/project/find-project.js';
import type { Project } from '../../../../compose/project.js';
import type { ApiType } from '../../../../model/encoding/api-type.js';
import { stackServiceName } from '../../../../model/service/stack-service-name.js';
import { quoteArgument } from '../../../../model/shell-words.js';
import type { DeploymentSource } from '../../../../model/types.js';
import { getHistory } from '../apply/send.js';
import { getStackServices } from '../apply/stack-objects.js';
import type { LoadedFiles } from '../deploy.js';
import { envFileFlag } from '../project-flags.js';
import { relativePath } from './open-project.js';

// Compose's defaults suit a developer's machine. On a cluster they may mean another project's stack, or development settings.
// The refusals name flags to add, not commands, so that --context and --dry-run are not lost.

type RecordedSource = ApiType<DeploymentSource>;

/** Throws `CliError` if a name or files that nobody has chosen would do harm. */
export async function checkDefaults(
  context: CommandContext,
  values: FlagValues,
  found: FoundProject,
  { project, names, source }: LoadedFiles,
): Promise<void> {
  const { stack } = found;
  const deployed = (await getStackServices(context, stack)).map(({ Spec }) => Spec?.Name ?? '');
  const last = (await getHistory(context, stack)).Deployments?.findLast(({ Source }) => Source)?.Source;
  if (found.isNamedAfterDirectory) {
    const foreign = deployed.filter((name) => !names.some((key) => stackServiceName(stack, key) === name));
    if (last && !isSameProject(last, source)) refuseName(stack, `was deployed from ${last.Directory}`);
    if (!last && foreign.length > 0) refuseName(stack, `has services that this project lacks (${foreign.join(', ')})`);
  }
  if (last) return checkSameFiles(found, last, source, values.has(envFileFlag));
  if (!found.hasDefaultFiles) return;
  checkOverride(context, found, project, deployed.length > 0);
  if (deployed.length > 0) {
    throw new CliError(
      `stack ${stack} is running, but its history does not say which files it was deployed with. Nothing was changed.\n` +
        `Name all of them with --file and --env-file. ${rememberedNote}\n` +
        `If this is the only one, add:${pathFlags('file', found.files)}`,
    );
  }
}

const rememberedNote = 'The next deployment that changes something records your choice.';

const isSameProject = (last: RecordedSource, { Directory, Repository }: DeploymentSource) =>
  last.Repository && Repository ? last.Repository === Repository : last.Directory === Directory;

function refuseName(stack: string, finding: string): never {
  throw new CliError(
    `stack ${stack} ${finding}, so it may belong to another project. Nothing was changed.\n` +
      'To deploy this project as a separate stack, add "name: OTHER-NAME" to its Compose file.\n' +
      `To update the existing stack, add: --project-name ${stack}\n${rememberedNote}`,
  );
}

/** Compares only the kinds of files that the command does not name. */
function checkSameFiles(
  { stack, files, hasDefaultFiles }: FoundProject,
  { Files = [], EnvFiles = [] }: RecordedSource,
  source: DeploymentSource,
  namesEnvFiles: boolean,
): void {
  const switchesFiles = hasDefaultFiles && !isDeepStrictEqual(Files, source.Files);
  const switchesEnvFiles = !namesEnvFiles && !isDeepStrictEqual(EnvFiles, source.EnvFiles);
  if (!switchesFiles && !switchesEnvFiles) return;
  const here = (paths: readonly string[]) => paths.map((path) => resolve(source.Directory, path));
  const flagsFor = (composeFiles: readonly string[], envFiles: readonly string[]) => {
    const named = envFiles.length > 0 ? here(envFiles) : here(['.env']).filter(existsSync);
    const envFlags = pathFlags('env-file', named) || ` --env-file ${devNull}`;
    return `${switchesFiles ? pathFlags('file', composeFiles) : ''}${switchesEnvFiles ? envFlags : ''}`;
  };
  const [before, now] = [
    [...Files, ...EnvFiles],
    [...source.Files, ...source.EnvFiles],
  ];
  throw new CliError(
    `stack ${stack} was deployed with ${before.join(', ')}, but would now get ${now.join(', ')}. Nothing was changed.\n` +
      (here(before).every(existsSync)
        ? `To use the same files as before, add:${flagsFor(here(Files), EnvFiles)}\n`
        : '') +
      `To switch files, add:${flagsFor(files, source.EnvFiles)}\n${rememberedNote}`,
  );
}

function checkOverride({ err }: CommandContext, { files }: FoundProject, project: Project, isDeployed: boolean): void {
  const [, override] = files;
  if (override === undefined) return;
  const subject = `${relativePath(override)} may be meant for development`;
  const without = `To deploy without it, add:${pathFlags('file', files.slice(0, 1))}`;
  const exposed = servicesExposedBy(project, override);
  if (exposed.length === 0 && !isDeployed) return void err.write(`Warning: ${subject}. ${without}\n`);
  const effect =
    exposed.length > 0 ? `publish ports of ${exposed.join(', ')} on every node` : 'apply to a running stack';
  throw new CliError(
    `${subject}, and would ${effect}. Nothing was changed.\n${without}\nTo deploy with it, add:${pathFlags('file', files)}`,
  );
}

/** The services to which a file gives ports that other machines can reach. */
function servicesExposedBy({ documents, services }: Project, path: string): string[] {
  const isExposed = (port: unknown) => !/"(127\.|\[?::1\b)/.test(JSON.stringify(port));
  return documents
    .flatMap(({ file, root }) => (file === path ? Object.entries(root.services ?? {}) : []))
    .flatMap(([name, service]) => (services.has(name) && Object(service).ports?.some(isExposed) ? name : []));
}

const pathFlags = (flag: string, paths: readonly string[]) =>
  paths.map((path) => ` --${flag} ${quoteArgument(relativePath(path))}`).join('');
