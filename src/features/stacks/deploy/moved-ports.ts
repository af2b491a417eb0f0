import { requireManager } from '../../../api/http/request-context.js';
import { propose } from '../../../api/objects/propose.js';
import { isPublishedInIngress, publishedPortKey } from '../../../model/service/published-ports.js';
import type { Service, StackService } from '../../../model/types.js';
import type { Rehearsal } from './rehearsal.js';

// A deployment may move a published port from one service to another. Between single requests the leader frees it; within a transaction nobody would.

interface ServiceTurn {
  given: StackService;
  /** The ports that it leaves to other services. */
  released: string[];
}

const portsOf = (service: Pick<Service, 'Spec'> | undefined) =>
  (service?.Spec?.EndpointSpec?.Ports ?? []).filter(isPublishedInIngress).map(publishedPortKey);

/** The services in their order, except that each comes after those whose ports it takes. The store refuses two that take each other's. */
export function inOrderOfPorts(services: readonly StackService[], deployed: ReadonlyMap<string, Service>) {
  const holders = new Map<string, ServiceTurn>();
  const turns = services.map((given): ServiceTurn => {
    const turn = { given, released: [] };
    const kept = new Set(portsOf(given));
    for (const port of portsOf(deployed.get(given.Spec!.Name))) if (!kept.has(port)) holders.set(port, turn);
    return turn;
  });
  const [seen, ordered] = [new Set<ServiceTurn>(), [] as ServiceTurn[]];
  const add = (turn: ServiceTurn | undefined) => {
    if (turn === undefined || seen.has(turn)) return;
    seen.add(turn);
    for (const port of portsOf(turn.given)) {
      holders.get(port)?.released.push(port);
      add(holders.get(port));
    }
    ordered.push(turn);
  };
  for (const turn of turns) add(turn);
  return ordered;
}

/** Takes the ports from the endpoint of a service that has just been updated. */
export async function releasePorts({ api, view }: Rehearsal, id: string, released: readonly string[]): Promise<void> {
  const service = view.get('Service', id)!;
  if (released.length === 0 || !service.Endpoint) return;
  const keys = new Set(released);
  const Ports = service.Endpoint.Ports.filter(
    (port) => !(isPublishedInIngress(port) && keys.has(publishedPortKey(port))),
  );
  const Endpoint = { ...service.Endpoint, Spec: service.Spec!.EndpointSpec, Ports };
  await propose(api, requireManager(api), [{ Action: 'update', ID: id, Service: { ...service, Endpoint } }]);
}
