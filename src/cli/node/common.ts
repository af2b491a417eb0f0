import type { Node, Preview } from '../../model/api-types.js';
import { hasReason, waitsForData } from '../../model/reasons/reasons.js';
import { objectPath } from '../base/client/client.js';
import type { CommandContext } from '../base/context.js';
import { CliError, forEachReference } from '../base/errors.js';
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
    const path = objectPath('nodes', node.ID ?? reference, 'update');
    const preview = () => {
      const query = { version: node.Version?.Index, ...dryRunQuery };
      return context.client.post<Preview>(path, { query, body: spec });
    };
    if (dryRunFormat !== undefined) return printPreview(context, await preview(), dryRunFormat);
    const isDrain = spec.Availability === 'drain' && node.Spec?.Availability !== 'drain';
    // With all warnings. After an error the update itself says what is wrong.
    if (isDrain) printCostOfDrain(context, await preview().catch((): Preview => ({})));
    const answer = await context.client.post<{ Warnings?: string[] } | undefined>(path, {
      query: { version: node.Version?.Index },
      body: spec,
    });
    if (!isDrain) printWarnings(context, answer);
    context.out.write(`${successMessage(reference)}\n`);
  });
}

/** Says which tasks will not run while the node is drained, as other nodes lack their volumes, and which lose data. */
export function printCostOfDrain(context: CommandContext, { Tasks: tasks, Warnings: warnings }: Preview): void {
  for (const warning of warnings ?? []) context.err.write(`${oneLine(warning)}\n`);
  for (const task of tasks ?? []) {
    // A daemon of 0.2.0 gives no reasons to choose by.
    const isHeld = !task.Reasons || waitsForData(task) || hasReason(task, 'namespaces');
    if (task.Action === 'wait' && task.FromNodeID && isHeld)
      context.err.write(`${task.Name} ${oneLine(task.Reason ?? '')}\n`);
  }
}
