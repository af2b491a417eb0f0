import { getOrAdd } from '../../../model/collections.js';
import { encodeOnce } from '../../../model/encoding/rpc.js';
import type { HttpUpdateInit, RoutesInit, ToNodeInit } from '../../../model/types.js';

/** The message with the changes for all nodes and those for a node's entrance; undefined without either. Nodes with the same share one encoding. */
export function routeMessages(Revision: number, changes: RoutesInit | undefined) {
  const messages = new Map<HttpUpdateInit | undefined, ToNodeInit>();
  return (Http: HttpUpdateInit | undefined): ToNodeInit | undefined =>
    (changes ?? Http) &&
    getOrAdd(messages, Http, () =>
      encodeOnce({ Routes: { Full: false, Revision, ...changes, ...(Http && { Http }) } }),
    );
}
