import { objectPath } from '../../../../cli/base/client/client.js';
import { localUser } from '../../../../cli/base/client/local-user.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError, DaemonError, DaemonUnreachableError, leavesOutcomeOpen } from '../../../../cli/base/errors.js';
import { dryRunQuery } from '../../../../cli/base/output/dry-run.js';
import type { DeployResult, StackHistory } from '../../../../model/api-types.js';
import { messageOf } from '../../../../model/errors.js';
import { newID } from '../../../../model/ids.js';
import { systemRandom } from '../../../../model/random.js';
import { sizeRefusal } from '../../limits.js';

type Change = 'deploy' | 'rollback';

/** Time for an election, or for the daemon to start again. */
const patience_ms = 60_000;
const pause_ms = 1_000;

export const stackEndpoint = (stack: string, part: string) => `/shoal${objectPath('stacks', stack, part)}`;

export function getHistory({ client }: CommandContext, stack: string): Promise<StackHistory> {
  return client.get<StackHistory>(stackEndpoint(stack, 'history'));
}

export function tryDeployment(
  context: CommandContext,
  stack: string,
  change: Change,
  body: object,
): Promise<DeployResult> {
  checkSize(stack, body);
  return context.client
    .post<DeployResult>(stackEndpoint(stack, change), { query: dryRunQuery, body })
    .catch(explainProxyLimit);
}

/** Sends a deployment until it is known whether it was applied. The daemon tells by its ID that it has had it before. */
export async function sendDeployment(
  context: CommandContext,
  stack: string,
  change: Change,
  request: object,
): Promise<DeployResult> {
  const { env, clock } = context;
  const body = { ...request, RequestID: newID(systemRandom), User: localUser(env) };
  checkSize(stack, body);
  let deadline_ms: number | undefined;
  for (;;) {
    try {
      return await context.client.post<DeployResult>(stackEndpoint(stack, change), { body });
    } catch (thrown) {
      const wasSent = deadline_ms !== undefined || !(thrown instanceof DaemonUnreachableError);
      if (!wasSent || !leavesOutcomeOpen(thrown)) explainProxyLimit(thrown);
      if (deadline_ms === undefined)
        context.err.write(
          `${messageOf(thrown).split('\n')[0]}\nRetrying to find out whether the deployment was applied.\n`,
        );
      deadline_ms ??= clock.monotonic() + patience_ms;
      if (clock.monotonic() >= deadline_ms) {
        throw new CliError(
          `${messageOf(thrown)}\nThe deployment was applied either completely or not at all: "shoal stack history ${stack}" shows which.`,
        );
      }
      await context.sleep(pause_ms);
    }
  }
}

/** The daemon would close the connection while it is still being sent. */
function checkSize(stack: string, body: object): void {
  const refusal = sizeRefusal(stack, Buffer.byteLength(JSON.stringify(body)));
  if (refusal !== undefined) throw new CliError(refusal);
}

function explainProxyLimit(thrown: unknown): never {
  if (!(thrown instanceof DaemonError && thrown.status === 413)) throw thrown;
  throw new CliError(
    'the stack is too large for a proxy in front of the daemon: its services, secrets and configs are one request. Raise the limit of the proxy',
  );
}
