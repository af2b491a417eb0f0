import { tunnelCollision } from '../../../manager/ipam/tunnel-collisions.js';
import { newProblem } from '../../../manager/status/judgement.js';
import { clusterSetting } from '../../../model/labels/cluster-setting.js';
import { proxySubnetLabel } from '../../../model/network/proxy-subnet.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import type { Problem } from '../../../model/status/report.js';
import type { HttpRoute } from '../../../model/types.js';
import { countOf } from '../../../model/wording.js';
import type { View } from '../../../store/view.js';
import { internalHosts_max, omittedHostNames } from '../publishing/internal-hosts.js';

const subnetCandidates = ['10.253.83.0/24', '192.168.83.0/24', '172.16.83.0/24'];

/** Between the proxy and containers. They name other stacks' objects, so tokens limited to stacks get none. */
export function networkProblems(view: View, routes: readonly HttpRoute[]): Problem[] {
  return view.stackLimit ? [] : [...subnetProblem(view), ...hostLimitProblem(view, routes)];
}

function subnetProblem(view: View): Problem[] {
  const subnet = clusterSetting(proxySubnetLabel, view.cluster());
  const collision = tunnelCollision(subnet, view);
  if (collision === undefined) return [];
  const free = subnetCandidates.find((one) => tunnelCollision(one, view) === undefined);
  return [
    newProblem('http-proxy-subnet-overlap', '', {
      Severity: 'warning',
      Message: `The HTTP proxy's subnet ${subnet} is ${collision}`,
      Details: 'Requests may fail or come from another address, and clients in that subnet can pose as the proxy.',
      Remedy: 'Change the subnet, also in the applications that trust it:',
      Command: `shoal swarm update --http-proxy-subnet ${free ?? 'off'} --confirm http-proxy-subnet`,
    }),
  ];
}

function hostLimitProblem(view: View, routes: readonly HttpRoute[]): Problem[] {
  const names = omittedHostNames(view, routes);
  if (names.length === 0) return [];
  return [
    newProblem('http-internal-dns-full', '', {
      Severity: 'warning',
      Message: `Containers resolve ${countOf(names.length, 'hostname')} only by external DNS: ${abbreviatedList(names)}`,
      Details: `The limit for internal DNS is ${internalHosts_max} names.`,
      Remedy:
        'Use wildcard hosts, or set --http-internal-dns off and list the names that containers need in --http-internal-hosts.',
    }),
  ];
}
