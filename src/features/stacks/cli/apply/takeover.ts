import { basename } from 'node:path';
import type { Flag } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError, DaemonError, leavesOutcomeOpen } from '../../../../cli/base/errors.js';
import { alignTable, oneLine } from '../../../../cli/base/output/table.js';
import { getRollouts } from '../../../../cli/service/output/rollouts.js';
import { deployRequestOf, type StackPlan } from '../../../../compose/convert/plan.js';
import type { Project } from '../../../../compose/project.js';
import type { ComposeTakeover, DeployRequest, DeployResult } from '../../../../model/api-types.js';
import { factsOf } from '../../../../model/reasons/reasons.js';
import { quoteShellWord } from '../../../../model/shell-words.js';
import type { ProjectMount } from '../../../../model/types.js';
import { printSteps } from './follow.js';
import { stackEndpoint } from './send.js';

const poll_ms = 300;
/** Time for a manager to reboot. */
const patience_ms = 300_000;
const unattended = 'The cluster finishes or undoes the takeover by itself. Run the same command to follow it.';

export const takeoverFlag: Flag<string> = {
  name: 'takeover',
  kind: '',
  valueWhenBare: '',
  usage:
    'Replace the containers of a Docker Compose project, and keep their data (--takeover=PROJECT if it has another name)',
  isShoalOnly: true,
  parse: (project) => project,
};

/** Without a name, the project is the stack's namesake, or else the one that `docker compose` would address here. */
export function takeoverRequestOf(
  { env }: CommandContext,
  stack: string,
  project: Project,
  given: string,
  timeout_ms = 0,
): DeployRequest['Takeover'] {
  const own =
    env.COMPOSE_PROJECT_NAME ||
    project.name ||
    basename(project.directory)
      .toLowerCase()
      .replace(/[^\w-]/g, '');
  return {
    Projects: given ? [given] : [...new Set([stack, own || stack])],
    TimeoutSeconds: Math.ceil(timeout_ms / 1_000),
  };
}

/** Empty if the stack has had none. */
export function getTakeover({ client }: CommandContext, stack: string): Promise<ComposeTakeover> {
  return client.get<ComposeTakeover>(stackEndpoint(stack, 'takeover'));
}

/** The bind mounts of the project's containers. Throws if there is no such project, before anything is built. */
export async function getRunningMounts(
  { client }: CommandContext,
  stack: string,
  plan: StackPlan,
  Takeover: DeployRequest['Takeover'],
): Promise<ProjectMount[]> {
  return client.post(stackEndpoint(stack, 'takeover/mounts'), {
    body: { Takeover, Services: deployRequestOf(plan).Services },
  });
}

export const isInProgress = ({ Phase = 'done' }: ComposeTakeover): boolean => Phase !== 'done' && Phase !== 'failed';

/** The containers in the order in which they stop, each with the data that its service gets. */
function describeContainers({ Containers = [] }: ComposeTakeover): string {
  const rows = Containers.flatMap(({ Name = '', ServiceName = '', Data: [first = '', ...rest] = [] }) => [
    [Name, ServiceName, first],
    ...rest.map((one) => ['', '', one]),
  ]);
  const shorten = (text: string) => oneLine(text).replace(/^([\da-f]{12})[\da-f]{52}:/, '$1:');
  return alignTable([['CONTAINER', 'SERVICE', 'DATA'], ...rows.map((row) => row.map(shorten))]);
}

const phaseTexts: Readonly<Partial<Record<string, string>>> = {
  preparing: 'Pulling images and creating containers while the project keeps running',
  stopping: 'Stopping the containers of Compose',
  starting: 'Starting the stack',
  reverting: 'Stopping the stack',
  restoring: 'Starting the containers of Compose again',
};

/**
 * Sends the deployment, and follows its takeover to the end. Ctrl-C undoes it. Returns the result if the deployment has begun no takeover, and is yet to
 * be followed. Throws `CliError` once a takeover is undone.
 */
export async function followTakeover(
  context: CommandContext,
  stack: string,
  send?: () => Promise<DeployResult>,
): Promise<DeployResult | undefined> {
  const interrupt = new AbortController();
  const release = context.onInterrupt(() => {
    interrupt.abort();
    release(); // a second Ctrl-C ends the process
    context.err.write('Undoing the takeover\n');
  });
  try {
    const result = await send?.();
    const begun = result?.Takeover ?? (await getTakeover(context, stack));
    if (result && !isInProgress(begun) && begun.Phase !== 'failed') return result;
    context.out.write(
      `Taking over the Compose project ${oneLine(begun.Project ?? '')} on ${begun.NodeName}\n${describeContainers(begun)}`,
    );
    if (result) printSteps(context, result);
    reportEnd(context, await awaitEnd(context, stack, begun, interrupt.signal), interrupt.signal.aborted);
    return undefined;
  } finally {
    release();
  }
}

async function awaitEnd(
  context: CommandContext,
  stack: string,
  begun: ComposeTakeover,
  interrupted: AbortSignal,
): Promise<ComposeTakeover> {
  let [takeover, shown, seenAt] = [begun, '', context.clock.monotonic()];
  while (isInProgress(takeover)) {
    if (takeover.Phase !== shown) context.out.write(`${phaseTexts[takeover.Phase!]}\n`);
    shown = takeover.Phase!;
    await context.sleep(poll_ms);
    try {
      if (interrupted.aborted && !takeover.Err) await context.client.delete(stackEndpoint(stack, 'takeover'));
      takeover = await getTakeover(context, stack);
      seenAt = context.clock.monotonic();
    } catch (thrown) {
      if (!(thrown instanceof CliError)) throw thrown;
      if (!leavesOutcomeOpen(thrown) || context.clock.monotonic() > seenAt + patience_ms)
        throw new CliError(`${thrown.message}\n${unattended}`);
    }
  }
  return takeover;
}

function reportEnd({ out }: CommandContext, takeover: ComposeTakeover, isInterrupted: boolean): void {
  const { ID, Phase, NodeName, Containers = [], Err, Log = [], RestoreErr } = takeover;
  if (Phase === 'done') {
    out.write(
      `Stack ${ID} has taken over. Do not run "docker compose up" again, and disable any systemd unit or cron job that does.\n` +
        `The old containers stay stopped, also after a reboot. To remove them and keep the data, run on ${NodeName}:\n` +
        `    docker rm ${Containers.map(({ Name }) => Name).join(' ')}\n`,
    );
    return;
  }
  const state = RestoreErr
    ? `Not all containers of Compose could be started again on ${NodeName}: ${RestoreErr}`
    : 'The containers of Compose are as they were before.';
  const lines = [`the takeover was undone: ${Err}`, ...Log.map((line) => `  ${oneLine(line)}`), state];
  throw new CliError(lines.join('\n'), { exitCode: isInterrupted ? 130 : 1 });
}

/** Adds the command for a takeover to the error of a deployment that a Compose project holds up. */
export async function suggestTakeover(
  context: CommandContext,
  stack: string,
  commandWith: (flag: string) => string,
  thrown: unknown,
): Promise<never> {
  if (!(thrown instanceof CliError)) throw thrown;
  const project =
    thrown instanceof DaemonError
      ? factsOf(thrown, 'unmanaged-predecessor')?.project
      : await awaitedProject(context, stack);
  if (project) {
    const flag = project === stack ? '--takeover' : `--takeover=${quoteShellWord(oneLine(project))}`;
    thrown.message += `\nTo stop the Compose project and start the stack with its data: ${commandWith(flag)}`;
  }
  throw thrown;
}

async function awaitedProject({ client }: CommandContext, stack: string): Promise<string | undefined> {
  const rollouts = await getRollouts(client, { stack }).catch(() => []);
  const problems = rollouts.flatMap(({ Problems = [] }) => Problems);
  // A stack that has had its takeover gets a command that stops the container instead.
  return problems.find(({ Code, Facts, Command }) => Code === 'predecessor-running' && Facts.project && !Command)?.Facts
    .project;
}
