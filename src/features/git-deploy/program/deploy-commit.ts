import { existsSync, lstatSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { PassThrough } from 'node:stream';
import { type Flag, FlagValues } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { findLocalProject } from '../../../cli/project/find-project.js';
import { deployRequestOf, type StackPlan } from '../../../compose/convert/plan.js';
import { bindMountsOf, pathChoicesOf } from '../../../compose/convert/project-paths.js';
import { ComposeError } from '../../../compose/errors.js';
import { type Project, resolveProjectPath } from '../../../compose/project.js';
import { quoteArgument } from '../../../model/shell-words.js';
import { acceptedLossesHeader, dataLossHeader } from '../../../model/volume/data-loss.js';
import { getStackRoutes } from '../../https/cli/sites.js';
import { detachFlag } from '../../stacks/cli/apply/follow.js';
import { deployFiles, pruneFlag, runJobsFlag } from '../../stacks/cli/deploy.js';
import { resolveImageFlag, stackAuthFlag } from '../../stacks/cli/image-flags.js';
import { confirmDroppedHosts, servedHostsOf } from '../../stacks/cli/project/dropped-hosts.js';
import { loadSelectedProject, type ProjectFiles, profileFlag } from '../../stacks/cli/project-flags.js';
import { newReadingFlag } from '../../stacks/cli/readings/guard.js';
import type { DeployJob } from '../protocol.js';
import { splitEnvFiles } from '../stored-env-files.js';
import { redeployCommand } from '../wording.js';
import { buildChangedImages, digestOfValue, digestsOfBuilds, withOwnImageNames } from './changed-images.js';
import type { DaemonConnection } from './daemon-connection.js';
import { DecryptedSettings, decryptedBuildArguments, refuseDecryptedConfigs, standInError } from './exposure.js';
import { LocationError } from './git-command.js';
import { type RepositoryFiles, standInFor, standInPrefix } from './repository-files.js';

/** Ends a deployment before it has changed anything. */
export class UnchangedCommit extends Error {}

/** Runs the ordinary deployment in the checkout, and resolves once the daemon has stored it. */
export async function deployCommit(
  context: CommandContext,
  job: DeployJob,
  files: RepositoryFiles,
  daemon: DaemonConnection,
): Promise<void> {
  const { stack, options } = job;
  let digests = new Map<string, string>();
  let decrypted: DecryptedSettings;
  const composeFiles = await findComposeFiles(context, job, files);
  let blind = await loadWithStandIns(context, job, files, composeFiles);
  // Stored files that a project knows nothing of can only be meant for its `.env`.
  if (files.namesStoredFile) {
    composeFiles.envFiles = files.separateStoredFiles();
    blind = await loadWithStandIns(context, job, files, composeFiles);
  }
  await deployFiles(context, flagsOf(job), {
    stack,
    ...composeFiles,
    defaultBuildMode: 'sources',
    commandWith: (flag) => `shoal deploy ${flag}`,
    nameImages: (project) => withOwnImageNames(stack, project),
    async check({ project }) {
      if (blind instanceof Error) throw blind;
      decrypted = new DecryptedSettings(stack, project, blind);
      files.logged.push(...decryptedBuildArguments(project, blind));
    },
    changeService: (spec) => decrypted.mask(spec),
    async checkPlan(plan, kept) {
      if (plan.services.length === 0)
        throw new Error(`the commit has no services. To remove the stack: shoal stack rm ${stack}`);
      if (adviceOnVariables(job, files) !== '') refuseUnsetVariables(plan.project);
      refuseDecryptedConfigs(plan.project, files);
      reportMissingEnvFiles(context, job, plan.project, files);
      if (files.overridden.size > 0)
        context.err.write(
          `Warning: the variables stored with the stack override these of the encrypted .env: ${[...files.overridden].join(', ')}. To replace the stored ones: ${redeployCommand(stack, '--env-file FILE')}\n`,
        );
      const request = deployRequestOf(plan);
      digests = await digestsOfBuilds(plan.project, files);
      const Digest = digestOfValue([request, kept, digests, digestsOfMounts(plan, files)]);
      if (Digest === job.lastDigest) throw new UnchangedCommit();
      await daemon.call('report', { Digest });
      const isAccepted = options?.AcceptsDataLoss && ['', Digest].includes(options.AcceptedDigest);
      context.client.setHeader!(dataLossHeader, isAccepted ? 'accept' : 'refuse');
      if (options?.AcceptedLosses) context.client.setHeader!(acceptedLossesHeader, options.AcceptedLosses);
      const served = (await servedHostsOf(getStackRoutes(context, stack))) ?? [];
      await confirmDroppedHosts(context, stack, {
        served,
        specs: plan.services.map(([spec]) => spec),
        kept,
        isDryRun: false,
      });
    },
    async build(project) {
      const known = options?.Builds ? {} : job.builds;
      const { images, builds } = await buildChangedImages(context, { stack, project, digests, known, daemon });
      await daemon.call('report', { Builds: builds }); // also ends a run that another has replaced during its build
      return images;
    },
  });
}

/** An error is returned, because the real values may cause the same. It is thrown if theirs would quote a value. */
async function loadWithStandIns(
  context: CommandContext,
  job: DeployJob,
  files: RepositoryFiles,
  composeFiles: ProjectFiles,
): Promise<Project | Error> {
  const blind = {
    ...context,
    err: new PassThrough().resume(),
    readFile: (path: string) => files.read(path, standInFor),
  };
  try {
    return (await loadSelectedProject(blind, flagsOf(job), job.stack, composeFiles)).project;
  } catch (thrown) {
    const error = standInError(thrown);
    if (error.message.includes(standInPrefix)) throw error;
    return error;
  }
}

function flagsOf({ settings, options, RegistryLogins }: DeployJob): FlagValues {
  const values = new FlagValues();
  const set = (flag: Flag<boolean>, isSet = false) => values.set(flag, String(isSet));
  set(detachFlag, true); // the leader records the outcome
  set(pruneFlag, settings.Prunes);
  set(stackAuthFlag, RegistryLogins !== '');
  set(runJobsFlag, options?.RunsJobs);
  set(newReadingFlag, options?.AcceptsNewReading);
  // A tag that has moved must not restart a service because of a commit to another.
  if (!options?.Builds) values.set(resolveImageFlag, 'changed');
  for (const profile of settings.Profiles) values.set(profileFlag, profile);
  return values;
}

/** By Compose's rules, but without parent directories, and without an override file, which usually has the settings of a laptop. */
async function findComposeFiles(context: CommandContext, { stack, settings }: DeployJob, files: RepositoryFiles) {
  const directory = join(files.root, settings.Directory);
  const where = settings.Directory ? `the directory ${settings.Directory}` : 'the top of the repository';
  files.requireInside(directory);
  const stats = statSync(directory, { throwIfNoEntry: false });
  if (!stats?.isDirectory()) {
    const problem = stats
      ? `${settings.Directory} is a file: name its directory, and the file with --compose-file`
      : `the repository has no directory ${settings.Directory}`;
    throw new LocationError(`${problem}.`);
  }
  process.chdir(directory);
  files.envFiles.add(join(directory, '.env'));
  const missing = settings.Files.find((path) => !lstatSync(path, { throwIfNoEntry: false }));
  if (missing !== undefined) throw new LocationError(`${where} has no file ${missing}.`);
  const named = settings.Files.length > 0 ? settings.Files : undefined;
  const found = await findLocalProject(context, { name: stack, files: named }, directory);
  if (found === undefined || (found.hasDefaultFiles && dirname(found.files[0]!) !== directory))
    throw new LocationError(`${where} has no Compose file. Name its directory, or the file with --compose-file.`);
  files.envFiles.add(join(dirname(found.files[0]!), '.env'));
  const skipped = found.hasDefaultFiles ? found.files.slice(1) : [];
  for (const path of skipped)
    context.err.write(`Skipping ${relative(directory, path)}. To use it, name all files with --compose-file\n`);
  return {
    files: found.files.filter((path) => !skipped.includes(path)),
    envFiles: found.envFiles.length > 0 ? found.envFiles : undefined,
  };
}

/** On a laptop, the `.env` that is not committed gives them their values, such as a database's password. */
function refuseUnsetVariables({ documents }: Project): void {
  const names = new Set(documents.flatMap(({ unset }) => unset.map(({ variable }) => variable)));
  if (names.size > 0)
    throw new ComposeError(
      `variables are not set: ${[...names].join(', ')}. If one may be empty, write it as \${NAME:-}.`,
    );
}

/** They are optional, so the deployment continues, but a laptop may have them. */
function reportMissingEnvFiles(
  context: CommandContext,
  job: DeployJob,
  project: Project,
  files: RepositoryFiles,
): void {
  const named = [...project.services.values()].flatMap(({ env_file = [] }) => env_file);
  const paths = new Set(named.map(({ path }) => resolveProjectPath(path, project)));
  const missing = [...paths].filter((path) => !files.has(path)).map((path) => relative('.', path));
  if (missing.length === 0) return;
  const all = [...splitEnvFiles(job.Variables).map(({ name }) => name), ...missing];
  const command = redeployCommand(job.stack, ...all.map((name) => `--env-file ${quoteArgument(name)}`));
  context.err.write(`Skipping env files that the repository lacks: ${missing.join(', ')}. To store them: ${command}\n`);
}

function digestsOfMounts({ project }: StackPlan, files: RepositoryFiles): unknown[] {
  const mounts = [...project.services].flatMap(([name, service]) => bindMountsOf(project, name, service));
  const paths = new Set(mounts.flatMap(({ Path }) => (Path ? resolve(project.directory, Path) : [])));
  return [pathChoicesOf(project), ...Array.from(paths, (path) => files.digestOf(path))];
}

/** The usual `.env` is not committed. */
export function adviceOnVariables(
  { stack, Variables }: DeployJob,
  { envFiles, mayUseVariables }: RepositoryFiles,
): string {
  if (Variables !== '' || !mayUseVariables || envFiles.size === 0 || [...envFiles].some(existsSync)) return '';
  return `\nIf the project needs a .env file, which the repository lacks, store it with the stack: ${redeployCommand(stack, '--env-file .env')}`;
}
