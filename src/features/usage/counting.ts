import { routedPortsOf } from '../../manager/reconcile/routed-ports.js';
import { trafficOptions } from '../../model/labels/label-table.js';
import { isUrlPortLabel } from '../../model/service/http-backends.js';
import { isIngressPort } from '../../model/service/published-ports.js';
import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** Where the requests to a service are counted, and where it gets some that are not. */
export interface Counting {
  atProxies: boolean;
  atBalancers: boolean;
  lacksIngressPorts: boolean;
  lacksHostPorts: boolean;
}

export function countingOf(view: View, service: Service): Counting {
  const { Labels = {}, EndpointSpec } = service.Spec ?? {};
  const ports = EndpointSpec?.Ports ?? [];
  const atBalancers = trafficOptions(Labels).CountsTraffic === true && EndpointSpec?.Mode !== 'dnsrr';
  return {
    atProxies: [...routedPortsOf(service, view.cluster()).keys()].some((label) => !isUrlPortLabel(label)),
    atBalancers,
    lacksIngressPorts: !atBalancers && ports.some(isIngressPort),
    lacksHostPorts: !ports.every(isIngressPort),
  };
}
