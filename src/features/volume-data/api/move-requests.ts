import type { JSONBody } from '../../../api/http/request-body.js';
import type { Api, RequestContext } from '../../../api/http/request-context.js';
import { usagesOf } from '../../../api/volumes/volumes.js';
import { ShoalError } from '../../../model/errors.js';
import type { VolumeMove } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

// What a request for one move and a drain have in common.

const rate_min = 64 * 1024;

/** Bytes a second; 0: that of the cluster; -1: no limit. */
export function rateOfRequest(body: JSONBody): number {
  const rate = body.integer('Rate', -1, Number.MAX_SAFE_INTEGER);
  if (rate <= 0 || rate >= rate_min) return rate;
  throw new ShoalError('invalid-argument', `Rate: must be at least ${rate_min} bytes per second`);
}

/** With the sizes that the engine of their node gives, which all have in common. */
export async function withSizes(
  api: Api,
  context: RequestContext,
  view: View,
  moves: readonly VolumeMove[],
): Promise<VolumeMove[]> {
  const node = view.get('Node', moves[0]?.FromNodeID ?? '');
  if (node === undefined) return [...moves];
  const { sizes, failure = 'its engine does not measure it' } = (await usagesOf(api, context, [node])).get(node.ID)!;
  const sizeOf = (name: string) => sizes?.get(view.volumeOn(node.ID, name)?.Description?.Alias?.Volume || name);
  return moves.map((move) => {
    const unknown = move.Volumes.filter((name) => sizeOf(name) === undefined);
    const Warnings = unknown.map((name) => `the size of ${name} on ${move.FromNode} is not known: ${failure}`);
    const TotalBytes = unknown.length > 0 ? -1 : move.Volumes.reduce((sum, name) => sum + sizeOf(name)!, 0);
    return { ...move, TotalBytes, Warnings: [...move.Warnings, ...Warnings] };
  });
}
