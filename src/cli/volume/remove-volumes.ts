import type { ApiType } from '../../model/encoding/api-type.js';
import type { TrashResult } from '../../model/types.js';
import type { CommandContext } from '../base/context.js';
import { printWarnings } from '../base/output/warnings.js';

/** Sends a request that moves volumes to the trash, and prints its result. Resolves with whether it concerned any. */
export async function removeVolumes(context: CommandContext, path: string, node?: string): Promise<boolean> {
  const result = await context.client.delete<ApiType<TrashResult>>(path, { query: { node } });
  const { Entries = [], Warnings = [] } = result;
  for (const { ID, Name, Node } of Entries)
    context.out.write(`Moved volume ${Name} on ${Node} to the trash. To restore it: shoal trash restore ${ID}\n`);
  printWarnings(context, result);
  return Entries.length + Warnings.length > 0;
}
