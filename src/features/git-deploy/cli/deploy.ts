import { basename, isAbsolute, relative, sep } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { allRegistryLogins } from '../../../cli/base/client/registry-auth.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, choiceFlag, type Flag, type FlagValues, textFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { acceptLossFlag } from '../../../cli/base/data-loss.js';
import { CliError } from '../../../cli/base/errors.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { readProjectEnvironment, readReferencedFile } from '../../../compose/environment.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import { decodeText } from '../../../model/text-files.js';
import type { GitRequest, GitResult, GitStatus } from '../../../model/types.js';
import { getStackRoutes } from '../../https/cli/sites.js';
import { detachFlag, noProgressFlag, timeoutFlag, waitForSteps, waitWatchFlag } from '../../stacks/cli/apply/follow.js';
import { stackEndpoint } from '../../stacks/cli/apply/send.js';
import { getStackServices } from '../../stacks/cli/apply/stack-objects.js';
import { buildFlag, pruneFlag, runJobsFlag, stackDeploy } from '../../stacks/cli/deploy.js';
import { stackAuthFlag } from '../../stacks/cli/image-flags.js';
import { printAddresses } from '../../stacks/cli/project/print-addresses.js';
import { composeFileFlag, envFileFlag, profileFlag } from '../../stacks/cli/project-flags.js';
import { newReadingFlag } from '../../stacks/cli/readings/guard.js';
import { joinEnvFiles } from '../stored-env-files.js';
import { redeployCommand } from '../wording.js';
import { isRunActive, printRunLog } from './run-log.js';

const own = { isShoalOnly: true };
const gitFlag = textFlag(
  'git',
  'Deploy from a git repository, given as URL#REF:DIRECTORY; Compose files are paths in that directory',
  own,
);
const watchFlag = booleanFlag('watch', 'Deploy each new commit of the git repository', own);
const credentialsFlag = textFlag(
  'git-credentials',
  'File with an access token, USER:TOKEN or a private SSH key for the git repository, or with the signing token of its GitLab webhook ("-" for stdin, "" for none)',
  { ...own, values: 'file', defaultText: 'a generated deploy key' },
);
const roleFlag = {
  ...choiceFlag(
    'git-role',
    'Role of deployments from git: "operate" is limited to the stack, "admin" gives root access to whoever can push',
    ['operate', 'admin'],
    'operate',
  ),
  ...own,
};
const allowBuildsFlag = booleanFlag('allow-builds', 'Let commits of the git repository build images', {
  ...own,
  defaultText: 'true if the first commit has a build',
});
const resetHostKeyFlag = booleanFlag(
  'reset-host-key',
  'Forget the pinned SSH host keys, and pin those that the servers have now',
);

const gitOnlyFlags = [allowBuildsFlag, credentialsFlag, roleFlag, watchFlag];
const runFlags = [
  buildFlag,
  detachFlag,
  newReadingFlag,
  noProgressFlag,
  runJobsFlag,
  stackAuthFlag,
  timeoutFlag,
  waitWatchFlag,
];

export const stackDeployWithGit: CommandSpec = {
  ...stackDeploy,
  flags: [...stackDeploy.flags, gitFlag, ...gitOnlyFlags],
  async run(context, values, operands) {
    const Location = values.get(gitFlag);
    const refuse = (flags: readonly Flag<unknown>[], problem: string) => {
      const given = flags.find((flag) => values.has(flag));
      if (given) throw new CliError(`--${given.name} ${problem} --git`, { exitCode: 125 });
    };
    if (Location === undefined) {
      refuse(gitOnlyFlags, 'needs');
      return stackDeploy.run(context, values, operands);
    }
    const supported: Flag<unknown>[] = [...runFlags, composeFileFlag, envFileFlag, profileFlag, pruneFlag];
    refuse(
      stackDeploy.flags.filter((flag) => !supported.includes(flag)),
      'cannot be combined with',
    );
    await deployFromGit(context, values, operands[0]!, {
      Location,
      Files: values.get(composeFileFlag),
      Profiles: values.get(profileFlag),
      IsWatched: values.get(watchFlag),
      Prunes: values.get(pruneFlag),
    });
  },
};

export const gitRedeploy: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [
    ...runFlags,
    { ...allowBuildsFlag, defaultText: 'unchanged' },
    { ...credentialsFlag, defaultText: 'unchanged' },
    {
      ...envFileFlag,
      usage: "Replace the stack's stored variables with those of a file, and keep the deployed commit",
      values: 'file',
    },
    resetHostKeyFlag,
    { ...roleFlag, defaultText: 'unchanged' },
  ],
  run: (context, values, [stack = '']) =>
    deployFromGit(context, values, stack, { ResetsHostKey: values.get(resetHostKeyFlag) }),
};

async function deployFromGit(
  context: CommandContext,
  values: FlagValues,
  stack: string,
  settings: ApiType<GitRequest>,
) {
  const body = { ...settings, ...(await readRequest(context, values)) };
  const result = await context.client.post<ApiType<GitResult>>(stackEndpoint(stack, 'git'), { body });
  printWarnings(context, result);
  if (values.get(detachFlag))
    return void context.out.write(`Run ${result.Run} is queued. To follow it: shoal git logs --follow ${stack}\n`);
  await followRun(context, values, stack, result.Run!);
  await printAddresses(context, stack, await getStackRoutes(context, stack), { waits: true });
  const { State } = await context.client.get<ApiType<GitStatus>>(stackEndpoint(stack, 'git'));
  if (settings.Location === undefined) return;
  const next =
    State === 'watching'
      ? 'New commits are deployed within a minute. For a webhook and the SOPS key'
      : 'For its SOPS key';
  context.out.write(`${next}, run: shoal git inspect ${stack}\n`);
}

const readInput = (context: CommandContext, path: string) =>
  path === '-' ? buffer(context.input) : readReferencedFile(context, path);

/** Refuses what a deployment from this machine would refuse. */
async function readVariables(context: CommandContext, paths: readonly string[]): Promise<string> {
  const contents = new Map<string, Buffer>();
  for (const path of new Set(paths)) contents.set(path, await readInput(context, path));
  await readProjectEnvironment({ readFile: async (path) => contents.get(path)!, missing() {} }, '', {}, paths);
  const nameOf = (path: string) => {
    const parts = relative('.', path).split(sep);
    return isAbsolute(path) && (parts[0] === '..' || isAbsolute(parts.join(sep))) ? basename(path) : parts.join('/');
  };
  return joinEnvFiles(paths.map((path) => [path === '-' ? '.env' : nameOf(path), contents.get(path)!]));
}

async function readRequest(context: CommandContext, values: FlagValues): Promise<ApiType<GitRequest>> {
  const [credentials, envFiles] = [values.get(credentialsFlag), values.get(envFileFlag)];
  const logins = values.get(stackAuthFlag) && Buffer.from(await allRegistryLogins(context), 'base64').toString();
  if (logins) {
    const registries = Object.keys(JSON.parse(logins)).join(', ') || 'no registry';
    context.err.write(
      `The stack stores your credentials for ${registries}. Whoever can push can pull images with them.\n`,
    );
  }
  const accepted = values.get(acceptLossFlag);
  return {
    Credentials: credentials && decodeText(await readInput(context, credentials), credentials),
    Variables: envFiles && (await readVariables(context, envFiles)),
    RegistryLogins: logins === false ? '' : logins,
    Role: values.get(roleFlag),
    AllowsBuilds: values.get(allowBuildsFlag),
    Options: {
      Builds: values.get(buildFlag),
      RunsJobs: values.get(runJobsFlag),
      AcceptsNewReading: values.get(newReadingFlag),
      AcceptsDataLoss: accepted === true || undefined,
      AcceptedLosses: typeof accepted === 'string' ? accepted : undefined,
    },
  };
}

/** Resolves once the services run, as after any deployment. */
async function followRun(context: CommandContext, values: FlagValues, stack: string, number: number): Promise<void> {
  const isQuiet = values.get(noProgressFlag);
  let unprinted = '';
  const { Run, Steps } = await printRunLog(context, stack, number, {
    isOver: (run) => !isRunActive(run),
    write(text) {
      if (isQuiet) unprinted += text;
      else context.out.write(text);
    },
  });
  const { State, Error: cause = '', Deployment } = Run!;
  if (!Deployment && State !== 'deployed') {
    context.err.write(unprinted);
    const retry =
      State === 'retrying'
        ? `\nShoal keeps trying. To try now, repeat this command, or run: ${redeployCommand(stack)}`
        : '';
    throw new CliError(`stack ${stack} was not deployed: ${cause}${retry}`);
  }
  const services = await getStackServices(context, stack);
  const unchanged = services.map(({ ID }) => ({ Kind: 'service', ID, Action: 'none' as const }));
  await waitForSteps(context, stack, Deployment, Steps ?? unchanged, values);
}
