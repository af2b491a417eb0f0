import { encodeOnce } from '../../../model/encoding/rpc.js';
import type { RoutesInit, ToNodeInit } from '../../../model/types.js';

/** The message with the changes for all nodes and the features' parts for one node; undefined without either. Nodes with the same share one encoding. */
export function routeMessages(Revision: number, changes: RoutesInit | undefined) {
  const messages = new Map<string, ToNodeInit>();
  const partIDs = new Map<RoutesInit | undefined, number>();
  return (parts: readonly (RoutesInit | undefined)[]): ToNodeInit | undefined => {
    if (changes === undefined && !parts.some(Boolean)) return undefined;
    const key = parts.map((part) => partIDs.getOrInsertComputed(part, () => partIDs.size)).join();
    return messages.getOrInsertComputed(key, () =>
      encodeOnce({ Routes: Object.assign({ Full: false, Revision }, changes, ...parts) }),
    );
  };
}
