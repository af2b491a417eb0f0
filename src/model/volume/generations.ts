import { complete } from '../encoding/codec.js';
import { fromJSON, toJSON } from '../encoding/message-json.js';
import type { Volume, VolumeDescription, VolumeGeneration } from '../types.js';
import { generationLabel } from './copies.js';

// The labels of a volume cannot change, so a node stores its generation in the label of an empty volume beside it: a *marker*. That is on the data's
// disk, and outlasts `swarm leave` and the loss of the daemon's state.

/** No stack can create a volume with such a name: it has no underscore. */
const markerName = /^shoal-generation-\d+-[a-z\d]+$/;

/** `id`: tells it from the markers of other volumes with the same generation. */
export function markerOf(generation: VolumeGeneration, id: string): VolumeDescription {
  const Labels = { [generationLabel]: JSON.stringify(toJSON('VolumeGeneration', generation)) };
  return complete('VolumeDescription', { Name: `shoal-generation-${generation.Index}-${id}`, Driver: 'local', Labels });
}

/** Undefined unless the volume is a valid marker. */
export function generationIn({ Name, Labels }: VolumeDescription): VolumeGeneration | undefined {
  if (!markerName.test(Name)) return undefined;
  try {
    return fromJSON('VolumeGeneration', JSON.parse(Labels[generationLabel] ?? ''));
  } catch {
    return undefined;
  }
}

/** The time at which its data began. Retention treats the snapshots of each history separately. */
export const historyOf = ({ HistoryStartedAt, CreatedAt }: Volume): string => HistoryStartedAt || CreatedAt;
