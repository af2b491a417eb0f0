import { memoized } from '../model/collections.js';
import { reservedGPUs } from '../model/service/container-options/gpus.js';
import { isIngressPort, publishedPortKey } from '../model/service/published-ports.js';
import type { PortConfig, TaskSpec } from '../model/types.js';

/** The resources that a task takes from its node until it has ended. */
export interface Demand {
  nanoCPUs: number;
  memory_bytes: number;
  generic: readonly GenericDemand[];
  /** Taken from the nodes that announce GPUs; undefined: it needs none. */
  gpus?: number;
  /** Ports bound on the node itself, as `publishedPortKey` writes them. */
  hostPorts: readonly string[];
}

export interface GenericDemand {
  kind: string;
  count: number;
}

const none: readonly never[] = [];

const nothing: Demand = { nanoCPUs: 0, memory_bytes: 0, generic: none, hostPorts: none };
/** Specs are immutable and shared by thousands of tasks, all of which are accounted for in every plan that places anything. */
const knownDemand = memoized<TaskSpec, Demand>(readDemand);

/** What `spec` reserves. Limits reserve nothing; a host port of 0 is chosen by the engine and conflicts with none. */
export function demandOf(spec: TaskSpec | null): Demand {
  return spec === null ? nothing : knownDemand(spec);
}

function readDemand(spec: TaskSpec): Demand {
  const reserved = spec.Resources?.Reservations;
  const ports = spec.EndpointPorts ?? none;
  const gpus = reservedGPUs(spec);
  return {
    ...(gpus !== undefined && { gpus }),
    nanoCPUs: reserved?.NanoCPUs ?? 0,
    memory_bytes: reserved?.MemoryBytes ?? 0,
    generic: reserved?.GenericResources.length ? genericDemands(spec) : none,
    hostPorts: ports.length === 0 ? none : ports.filter(bindsOnHost).map(publishedPortKey),
  };
}

function genericDemands(spec: TaskSpec): GenericDemand[] {
  const demands: GenericDemand[] = [];
  for (const { DiscreteResourceSpec: counted, NamedResourceSpec: named } of spec.Resources!.Reservations!
    .GenericResources) {
    if (counted) demands.push({ kind: counted.Kind, count: counted.Value });
    else if (named) demands.push({ kind: named.Kind, count: 1 });
  }
  return demands;
}

function bindsOnHost(port: PortConfig): boolean {
  return !isIngressPort(port) && port.PublishedPort > 0;
}
