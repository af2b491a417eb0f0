import type { ApiType } from '../../model/encoding/api-type.js';
import { parseJSON } from '../../model/encoding/exact-json.js';
import type { Node, Preview, Service } from '../../model/types.js';
import { request } from '../data/api.js';

// Objects as the API has them, with all that the live rows leave out.

export type ServiceObject = ApiType<Service>;
export type SpecObject = NonNullable<ServiceObject['Spec']>;
export type NodeObject = ApiType<Node>;
export type PreviewObject = ApiType<Preview>;

/** Integers that a double would round are bigints, so that an object can be sent back as it was. */
async function load(path: string): Promise<unknown> {
  return parseJSON(await (await request('GET', path)).text());
}

export async function loadService(id: string): Promise<ServiceObject> {
  return (await load(`/services/${encodeURIComponent(id)}?insertDefaults=false`)) as ServiceObject;
}

export async function loadNode(id: string): Promise<NodeObject> {
  return (await load(`/nodes/${encodeURIComponent(id)}`)) as NodeObject;
}
