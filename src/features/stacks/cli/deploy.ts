import { devNull } from 'node:os';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, type FlagValues } from '../../../cli/base/command-line/flag.js';
import { repeatFlags } from '../../../cli/base/command-line/repeat-flags.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { GitFiles } from '../../../cli/base/files/git-files.js';
import { dryRunFlag } from '../../../cli/base/output/dry-run.js';
import { withoutBuildSecrets } from '../../../compose/convert/files.js';
import { planStack, type StackPlan } from '../../../compose/convert/plan.js';
import { checkStackName } from '../../../compose/names.js';
import type { Project } from '../../../compose/project.js';
import type { ServiceSpec } from '../../../model/api-types.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import type { DeploymentSource } from '../../../model/types.js';
import { printFileConflicts } from '../../project-files/cli/print-conflicts.js';
import { sendProject } from '../../project-files/cli/send-project.js';
import { checkCluster } from './apply/check-cluster.js';
import {
  detachFlag,
  followDeployment,
  noProgressFlag,
  printIfStopped,
  timeoutFlag,
  waitWatchFlag,
} from './apply/follow.js';
import { previewStack } from './apply/preview.js';
import { completeRequest } from './apply/request.js';
import { sendDeployment } from './apply/send.js';
import {
  followTakeover,
  getRunningMounts,
  getTakeover,
  isInProgress,
  suggestTakeover,
  takeoverFlag,
  takeoverRequestOf,
} from './apply/takeover.js';
import { buildImages } from './build/build-images.js';
import type { BuiltImage } from './build/builders.js';
import { type BuildMode, chooseImages } from './build/choose-images.js';
import { BuildPlanner } from './build/plan-builds.js';
import { printObjects } from './diff.js';
import { gitCommitOf, gitRepositoryOf } from './git-commit.js';
import { asksForPull, imageOptionsOf, resolveImageFlag, stackAuthFlag } from './image-flags.js';
import { relativePath } from './project/open-project.js';
import { loadSelectedProject, type ProjectFiles, projectFilesOf, projectFlags } from './project-flags.js';
import { checkReading, newReadingFlag } from './readings/guard.js';
import { surroundingsOf } from './surroundings.js';

// src/compose/ reads, validates and merges the compose files, and converts them into specifications; build/ builds images; apply/ sends it all to the
// daemon, which decides what to change, and waits until the services run.

export const buildFlag = booleanFlag(
  'build',
  'Build the images of all services with "build", even if the images already exist',
  { isShoalOnly: true },
);
const noBuildFlag = booleanFlag('no-build', 'Do not build images, even if they are missing', { isShoalOnly: true });
export const runJobsFlag = booleanFlag('run-jobs', 'Run jobs without a schedule again, even if nothing has changed', {
  isShoalOnly: true,
});
export const pruneFlag = booleanFlag('prune', 'Prune services that are no longer referenced');
/** Those that decide what is deployed. */
export const lastingFlags = [...projectFlags, stackAuthFlag, buildFlag, newReadingFlag, noBuildFlag, resolveImageFlag];

export const stackDeploy: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [
    ...projectFlags,
    stackAuthFlag,
    buildFlag,
    detachFlag,
    dryRunFlag,
    newReadingFlag,
    noBuildFlag,
    pruneFlag,
    noProgressFlag,
    resolveImageFlag,
    runJobsFlag,
    takeoverFlag,
    timeoutFlag,
    waitWatchFlag,
  ],
  async run(context, values, [stack = '']) {
    await deployFiles(context, values, {
      stack,
      ...projectFilesOf(context, values),
      defaultBuildMode: 'missing',
      commandWith: (flag) => `shoal stack deploy ${flag}${repeatFlags(values, lastingFlags)} ${stack}`,
    });
  },
};

export interface LoadedFiles {
  project: Project;
  /** The keys of all services, also those of profiles that are not enabled. */
  names: readonly string[];
  source: DeploymentSource;
}

/** What `shoal deploy`, `shoal stack deploy` and a deployment from git differ in. */
interface DeployTarget extends ProjectFiles {
  stack: string;
  defaultBuildMode: BuildMode;
  /** The command line that deploys the same with one more flag. */
  commandWith(flag: string): string;
  /** Throws to refuse the deployment, before anything is built or sent. */
  check?(loaded: LoadedFiles): Promise<void>;
  /** Changes a converted service in place. */
  changeService?(spec: ServiceSpec): void;
  /** As `check`, for the converted services. `kept`: with pruning, the names of the services that stay. */
  checkPlan?(plan: StackPlan, kept: readonly string[] | undefined): Promise<void>;
  /** Changes the names of images, once it is known which are built. */
  nameImages?(project: Project): Project;
  /** In place of `buildImages`. */
  build?(project: Project): Promise<ReadonlyMap<string, BuiltImage>>;
}

/** Resolves with whether the stack is meant to serve now: false after a dry run, or if it is stopped. */
export async function deployFiles(context: CommandContext, values: FlagValues, target: DeployTarget): Promise<boolean> {
  const { stack } = target;
  checkStackName(stack);
  const imageOptions = imageOptionsOf(values);
  const buildMode = buildModeOf(values) ?? target.defaultBuildMode;
  const taken = values.get(takeoverFlag);
  if (taken !== undefined && values.get(detachFlag))
    throw new CliError('--takeover and --detach cannot be used together');
  if (taken !== undefined && isInProgress(await getTakeover(context, stack)) && !values.has(dryRunFlag)) {
    context.err.write('A takeover is already in progress: following it instead of deploying.\n');
    await followTakeover(context, stack);
    return true;
  }
  const { project: selected, names, readFormer } = await loadSelectedProject(context, values, stack, target);
  const source = await sourceOf(context, selected.directory, target);
  await target.check?.({ project: selected, names, source });
  const { project: chosen, present } = await chooseImages(context, stack, selected, buildMode);
  const project = target.nameImages?.(chosen) ?? chosen;
  // Everything is read and validated before anything is built.
  const plan = await planStack(surroundingsOf(context), stack, withoutBuildSecrets(project, selected));
  plan.pullsImages = asksForPull(values);
  project.notes.print(context, project.services);
  if (!values.get(newReadingFlag)) await checkReading(context, stack, plan, readFormer);
  for (const [spec] of plan.services) target.changeService?.(spec);
  const runsJobs = values.get(runJobsFlag);
  await checkCluster(context, stack, plan);
  const kept = values.get(pruneFlag) ? names.map((name) => stackServiceName(stack, name)) : undefined;
  await target.checkPlan?.(plan, kept);
  const takeover =
    taken === undefined ? undefined : takeoverRequestOf(context, stack, project, taken, values.get(timeoutFlag));
  const runningMounts = takeover && (await getRunningMounts(context, stack, plan, takeover));
  const paths = await sendProject(context, stack, plan, { isDryRun: values.has(dryRunFlag), runningMounts });
  const options = { ...imageOptions, kept, paths, runsJobs, takeover, built: present };
  const dryRun = values.get(dryRunFlag);
  if (dryRun !== undefined) {
    printObjects(context, await previewStack(context, stack, plan, options), dryRun, true);
    return false;
  }
  context.client.claim?.({ Commit: await gitCommitOf(target.files, context.env) });
  const buildOptions = { stack, project, isQuiet: values.get(noProgressFlag), isForced: buildMode === 'always' };
  const planBuilds = () => new BuildPlanner(stack, project, new GitFiles(process.env)).planAll();
  const images = await (target.build?.(project) ?? buildImages(context, planBuilds(), buildOptions));
  const built = new Map(present);
  for (const [name, image] of images) built.set(stackServiceName(stack, name), image);
  const request = await completeRequest(context, stack, plan, { ...options, built });
  const send = () => sendDeployment(context, stack, 'deploy', { ...request, Source: source });
  const suggest = (thrown: unknown) => suggestTakeover(context, stack, target.commandWith, thrown);
  const result = await (takeover ? followTakeover(context, stack, send) : send().catch(suggest));
  if (result === undefined) return true;
  await followDeployment(context, stack, result, values).catch(suggest);
  await printFileConflicts(context, paths, result);
  printIfStopped(context, stack, result);
  return !result.IsStopped;
}

function buildModeOf(values: FlagValues): BuildMode | undefined {
  const [builds, buildsNone] = [values.get(buildFlag), values.get(noBuildFlag)];
  if (builds && buildsNone) throw new CliError('--build and --no-build cannot be used together');
  return builds ? 'always' : buildsNone ? 'never' : undefined;
}

/** What the history keeps of where a deployment came from, so that `shoal deploy` notices another project or other files. */
async function sourceOf(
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
