import type { ApiType } from '../../../model/encoding/api-type.js';
import { joinedNames } from '../../../model/text.js';
import type { NodeDrain } from '../../../model/types.js';
import { bytesText } from '../../data/format.js';
import type { NodeObject, PreviewObject } from '../api-objects.js';
import type { ChangeRequest } from './send-change.js';

/** As `shoal node drain`. */
export function drainRequest({ ID }: NodeObject, movesData: boolean): ChangeRequest {
  return {
    method: 'POST',
    path: `/shoal/nodes/${ID}/drain`,
    body: { KeepData: !movesData },
    previewOf,
  };
}

function previewOf(answer: unknown): PreviewObject {
  const { Preview = {}, Moves = [], Kept = [] } = answer as ApiType<NodeDrain>;
  const moves = Moves.map(({ Volumes = [], ToNode, TotalBytes = -1 }) => {
    const size = TotalBytes < 0 ? '' : ` (${bytesText(TotalBytes)})`;
    return `${joinedNames(Volumes, 'and')}${size} will move to ${ToNode}. Keep this node running until the Volumes page shows that the move is done.`;
  });
  const kept = Kept.map(({ Volumes = [], Reason }) => `${joinedNames(Volumes, 'and')} cannot be moved: ${Reason}`);
  return { ...Preview, Warnings: [...moves, ...kept, ...(Preview.Warnings ?? [])] };
}
