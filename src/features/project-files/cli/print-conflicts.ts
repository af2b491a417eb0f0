import type { CommandContext } from '../../../cli/base/context.js';
import type { DeployRequest, DeployResult, Node } from '../../../model/api-types.js';
import { limitationRow } from '../../../model/node/limitations.js';

/** Says which deployed files have not taken effect. The deployment has succeeded, so a failure here is left to `shoal status`. */
export async function printFileConflicts(
  context: CommandContext,
  paths: DeployRequest['Project'],
  { Steps = [] }: DeployResult,
): Promise<void> {
  if (!paths?.Mounts?.some(({ Source, Upload }) => Source && Upload)) return;
  const { effect, fix } = limitationRow('project-file-conflict');
  for (const { Description } of await context.client.get<Node[]>('/nodes').catch(() => [])) {
    const { Reason, Subjects = [] } =
      Description?.Limitations?.find(({ Code }) => Code === 'project-file-conflict') ?? {};
    if (Steps.some(({ ID = '' }) => Subjects.includes(ID)))
      context.err.write(`Node ${Description!.Hostname} ${effect}: ${Reason}\n${fix}\n`);
  }
}
