import { adoptCommand } from '../../../model/defaults/versions.js';
import type { ClusterSummary, StatusReport } from '../../../model/status/report.js';
import { countOf } from '../../../model/wording.js';
import type { CommandContext } from '../context.js';

export function describeOldDefaults({
  Version,
  OldSettings,
  IsUpgrading,
}: NonNullable<ClusterSummary['Defaults']>): string {
  const count = countOf(OldSettings, 'setting has', 'settings have');
  return `Defaults:  ${Version}; ${count} a newer default. To review${IsUpgrading ? ', once all managers are upgraded' : ''}: ${adoptCommand}`;
}

/** For the end of a command that has succeeded. Prints nothing if the node cannot tell, as a worker cannot. */
export async function mentionOldDefaults({ client, out }: CommandContext): Promise<void> {
  const report = await client.get<StatusReport>('/shoal/status').catch(() => undefined);
  if (report?.Summary?.Defaults) out.write(`${describeOldDefaults(report.Summary.Defaults)}\n`);
}
