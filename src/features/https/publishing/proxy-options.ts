import { diskLabels } from '../../../model/node/disk-labels.js';
import { publishedPortKey } from '../../../model/service/published-ports.js';
import type { Cluster, Service } from '../../../model/types.js';
import { httpClusterLabels } from '../labels.js';

// What the API and status need to know of the proxies' settings too.

export const [plainPort, securePort] = [80, 443];

export const archivesAccessLog = (cluster: Cluster | undefined): boolean =>
  diskLabels.logArchive.read(cluster?.Spec?.Labels) === 'on' &&
  httpClusterLabels.accessLog.read(cluster?.Spec?.Labels) !== 'off';

/** In either mode; also those that it has given up, until the leader has taken them from it. */
export function entrancePortsPublishedBy({ Spec, Endpoint }: Service): number[] {
  const keys = [...(Spec?.EndpointSpec?.Ports ?? []), ...(Endpoint?.Ports ?? [])].map(publishedPortKey);
  return [plainPort, securePort].filter((port) => keys.includes(`tcp/${port}`));
}
