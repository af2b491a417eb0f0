import type { GenericResource, TaskSpec } from '../../types.js';
import { containerOptionOf, optionLabel } from './container-options.js';
import type { DeviceRequest } from './engine-options.js';

// GPUs that a service requests (`shoal.gpus`), and the generic resources by which nodes announce them: `gpu`, or a name that ends in `-gpu`.

const isGPUKind = (kind: string) => /^(?:.*[-_])?gpu$/i.test(kind);

/** The kind of generic resource by which a node announces its GPUs; undefined if it does not. */
export function gpuKindOf(resources: readonly GenericResource[]): string | undefined {
  return resources
    .map(({ NamedResourceSpec: named, DiscreteResourceSpec: counted }) => (named ?? counted)?.Kind ?? '')
    .find(isGPUKind);
}

/** How many GPUs a task reserves. 0: it uses all of its node, or certain ones, together with other tasks. Undefined: it needs none. */
export function reservedGPUs({ ContainerSpec: container }: TaskSpec): number | undefined {
  const label = optionLabel('gpus');
  const text = container?.OptionLabels[label];
  if (text === undefined) return undefined;
  const requests = containerOptionOf(label)!.toEngine(text).HostConfig?.DeviceRequests ?? [];
  const gpus = requests.filter(({ Capabilities }) => Capabilities.some((names) => names.includes('gpu')));
  return gpus.length === 0 ? undefined : gpus.reduce((sum, { Count }) => sum + Math.max(0, Count), 0);
}

/** Replaces numbers of GPUs by those that the scheduler assigned, where the node announces them by name. */
export function withAssignedGPUs(
  requests: readonly DeviceRequest[],
  assigned: readonly GenericResource[],
): DeviceRequest[] {
  const names = assigned.flatMap(({ NamedResourceSpec: named }) => (named && isGPUKind(named.Kind) ? named.Value : []));
  return requests.map((request) => {
    if (request.Count <= 0 || request.Count > names.length) return request;
    return { ...request, DeviceIDs: names.splice(0, request.Count), Count: 0 };
  });
}
