import { exposeLabel } from '../../../model/service/expose-label.js';
import {
  type LabelledPort,
  type LabelledPorts,
  urlPortLabel,
  urlPortsOf,
} from '../../../model/service/http-backends.js';
import { isJob } from '../../../model/service/service-mode.js';
import type { Cluster, Service } from '../../../model/types.js';
import { httpPortsOf, ownPortsOf } from '../routes/http-routes.js';

const portLabel = /^(?:shoal\.http|traefik\.http\.services)\.(?:.*\.)?port$/i;
/** Stands for a port that no label names, so that naming one later counts as a change of that port. */
const defaultLabel = 'shoal.http.port';

/** The ports to which the service's HTTP routes lead, and the URLs of any route, in order of label. */
export function labelledHttpPorts({ ID, Spec }: Service, cluster: Cluster | undefined): LabelledPorts {
  const found = new Map<string, LabelledPort>();
  if (Spec === null || isJob(Spec.Mode)) return found;
  for (const Port of urlPortsOf(cluster).get(ID) ?? []) found.set(urlPortLabel(Port), { Port });
  const ports = httpPortsOf(Spec, cluster);
  if (ports.length === 0) return found;
  const unnamed = new Set(ports);
  for (const [name, value] of Object.entries({ ...Spec.TaskTemplate?.ContainerSpec?.Labels, ...Spec.Labels })) {
    const Port = Number(value);
    if (!portLabel.test(name) || Port === 0 || !ports.includes(Port)) continue;
    found.set(name, { Port });
    unnamed.delete(Port);
  }
  for (const Port of unnamed) {
    const Exposed = { PrefersDefault: ownPortsOf(Spec).includes(Port), Ports: exposeLabel.read(Spec.Labels) ?? [] };
    found.set(unnamed.size === 1 && !found.has(defaultLabel) ? defaultLabel : String(Port), { Port, Exposed });
  }
  return new Map([...found].sort(([a], [b]) => (a < b ? -1 : 1)));
}
