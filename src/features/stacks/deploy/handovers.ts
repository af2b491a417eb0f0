import { requireManager } from '../../../api/http/request-context.js';
import { propose } from '../../../api/objects/propose.js';
import { parseNetworkOptionLabel } from '../../../model/service/container-options/network-options.js';
import { isPublishedInIngress, publishedPortKey } from '../../../model/service/published-ports.js';
import type { Service, StackService } from '../../../model/types.js';
import { httpAddressesOf } from '../../https/routes/claims.js';
import type { Rehearsal } from './rehearsal.js';

// A deployment may move a published port, a fixed address or a host to another service. Between single requests the leader frees a port; within a transaction nobody would.

interface ServiceTurn {
  given: StackService;
  /** The claims that it leaves to other services. */
  released: string[];
}

/** What only one service can have: published ports, fixed addresses, and hosts with their paths. */
function claimsOf(service: Pick<Service, 'Spec'> | undefined): string[] {
  const { EndpointSpec: endpoint, Labels = {} } = service?.Spec ?? {};
  const addresses = Object.entries(Labels).filter(([label]) =>
    /^ipv[46]-address$/.test(parseNetworkOptionLabel(label)?.option ?? ''),
  );
  return [
    ...(endpoint?.Ports ?? []).filter(isPublishedInIngress).map(publishedPortKey),
    ...addresses.map(String),
    ...httpAddressesOf(service?.Spec).map((address) => `http://${address}`),
  ];
}

/** The services in their order, except that each comes after those from which it takes something. Two that take from each other are refused later. */
export function inOrderOfHandovers(services: readonly StackService[], deployed: ReadonlyMap<string, Service>) {
  const holders = new Map<string, ServiceTurn>();
  const turns = services.map((given): ServiceTurn => {
    const turn = { given, released: [] };
    const kept = new Set(claimsOf(given));
    for (const claim of claimsOf(deployed.get(given.Spec!.Name))) if (!kept.has(claim)) holders.set(claim, turn);
    return turn;
  });
  const [seen, ordered] = [new Set<ServiceTurn>(), [] as ServiceTurn[]];
  const add = (turn: ServiceTurn | undefined) => {
    if (turn === undefined || seen.has(turn)) return;
    seen.add(turn);
    for (const claim of claimsOf(turn.given)) {
      holders.get(claim)?.released.push(claim);
      add(holders.get(claim));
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
