import { isDeepStrictEqual } from 'node:util';
import type { Node, Preview } from '../../model/api-types.js';
import { hasReason, waitsForData } from '../../model/reasons/reasons.js';
import { objectPath } from '../base/client/client.js';
import type { CommandContext } from '../base/context.js';
import { CliError, DaemonError, forEachReference } from '../base/errors.js';
import { dryRunQuery, printPreview } from '../base/output/dry-run.js';
import { oneLine } from '../base/output/table.js';
import { printWarnings } from '../base/output/warnings.js';
import type { Info } from '../system/info.js';

/** The node that `self` means: the one the daemon runs on. Throws when the daemon is in no cluster. */
export async function resolveSelf(context: CommandContext, reference: string): Promise<string> {
  if (reference !== 'self') return reference;
  const info = await context.client.get<Info>('/info');
  const id = info.Swarm?.NodeID;
  if (!id) {
    // The daemon answers with the reason why cluster state is not available here.
    await context.client.get('/nodes');
    throw new CliError('this node is not part of a swarm: use "shoal swarm init" or "shoal swarm join" first');
  }
  return id;
}

export function getNode(context: CommandContext, reference: string): Promise<Node> {
  return context.client.get<Node>(objectPath('nodes', reference));
}

/** Updates the spec of each node, or prints a dry run when `dryRunFormat` is set. Continues after failures and reports them at the end. */
export async function updateNodes(
  context: CommandContext,
  references: readonly string[],
  change: (node: Node) => Node['Spec'] | undefined,
  successMessage: (reference: string) => string,
  dryRunFormat?: 'text' | 'json',
): Promise<void> {
  await forEachReference(references, async (reference) => {
    const node = await getNode(context, reference);
    const spec = change(node);
    if (spec === undefined) return;
    const preview = () => postNodeSpec<Preview>(context, node, spec, dryRunQuery);
    if (dryRunFormat !== undefined) return printPreview(context, await preview(), dryRunFormat);
    const isDrain = spec.Availability === 'drain' && node.Spec?.Availability !== 'drain';
    // With all warnings. After an error the update itself says what is wrong.
    if (isDrain) printCostOfDrain(context, await preview().catch((): Preview => ({})));
    const answer = await postNodeSpec<{ Warnings?: string[] } | undefined>(context, node, spec);
    if (!isDrain) printWarnings(context, answer);
    context.out.write(`${successMessage(reference)}\n`);
  });
}

const attempts_max = 5;

/** A node's own reports change its version too, for example after a promotion or an election. Only a changed spec is a conflict for the user. */
async function postNodeSpec<T>(context: CommandContext, node: Node, body: Node['Spec'], query = {}): Promise<T> {
  for (let attempt = 1, version = node.Version?.Index; ; attempt++) {
    try {
      return await context.client.post<T>(objectPath('nodes', node.ID!, 'update'), {
        query: { version, ...query },
        body,
      });
    } catch (thrown) {
      if (!(thrown instanceof DaemonError) || thrown.code !== 'out-of-sequence' || attempt === attempts_max)
        throw thrown;
      const current = await getNode(context, node.ID!);
      if (!isDeepStrictEqual(current.Spec, node.Spec)) throw thrown;
      version = current.Version?.Index;
    }
  }
}

/** Says which tasks will not run while the node is drained, as other nodes lack their volumes, and which lose data. */
export function printCostOfDrain(context: CommandContext, { Tasks: tasks, Warnings: warnings }: Preview): void {
  for (const warning of warnings ?? []) context.err.write(`${oneLine(warning)}\n`);
  for (const task of tasks ?? []) {
    const isHeld = waitsForData(task) || hasReason(task, 'namespaces');
    if (task.Action === 'wait' && task.FromNodeID && isHeld)
      context.err.write(`${task.Name} ${oneLine(task.Reason ?? '')}\n`);
  }
}
