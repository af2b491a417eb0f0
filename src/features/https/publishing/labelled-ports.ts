import type { LabelledPorts } from '../../../model/service/http-backends.js';
import { isJob } from '../../../model/service/service-mode.js';
import type { Cluster, Service } from '../../../model/types.js';
import { httpPortsOf } from '../routes/http-routes.js';

const portLabel = /^(?:shoal\.http|traefik\.http\.services)\.(?:.*\.)?port$/i;
/** Stands for a port that no label names, so that naming one later counts as a change of that port. */
const defaultLabel = 'shoal.http.port';

/** The ports to which the service's HTTP routes lead, in order of label. */
export function labelledHttpPorts({ Spec }: Service, cluster: Cluster | undefined): LabelledPorts {
  const ports = Spec === null || isJob(Spec.Mode) ? [] : httpPortsOf(Spec, cluster);
  if (ports.length === 0) return new Map();
  const labels = Object.entries({ ...Spec?.TaskTemplate?.ContainerSpec?.Labels, ...Spec?.Labels });
  const found = new Map<string, number>();
  for (const [name, value] of labels) {
    if (portLabel.test(name) && ports.includes(Number(value))) found.set(name, Number(value));
  }
  const named = new Set(found.values());
  const unnamed = ports.filter((port) => !named.has(port));
  for (const port of unnamed)
    found.set(unnamed.length === 1 && !found.has(defaultLabel) ? defaultLabel : String(port), port);
  return new Map([...found].sort(([a], [b]) => (a < b ? -1 : 1)));
}
