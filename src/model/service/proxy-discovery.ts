import type { LabelMap } from '../labels/label-row.js';
import { labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';
import type { ServiceSpec } from '../types.js';
import { parseDuration } from '../units.js';

// What specifications say about proxies that send to the addresses of tasks, and ask for those at intervals.

/** Every task that stops waits this long, so a larger value is more likely a mistake. */
const interval_ms_max = 600_000;
/** `providers.swarm.refreshSeconds` of Traefik 3, and its predecessor in Traefik 2. */
export const traefikInterval_ms_default = 15_000;

/** For the proxy's calls, the two seconds by which Traefik throttles changes, and requests that are on their way. */
const margin_ms = 5_000;

/**
 * How long after a change of its tasks the proxies of a service with these labels have seen it; 0 if it has none. `ofTraefik` is called only where
 * they lead Traefik to the tasks, and returns its interval, or 0 if there is no Traefik.
 */
export function discoveryTimeByLabels_ms(labels: LabelMap, ofTraefik = () => traefikInterval_ms_default): number {
  const interval_ms = discoveryLabel.read(labels) ?? (routesTraefikToTasks(labels) ? ofTraefik() : 0);
  return interval_ms === 0 ? 0 : interval_ms + margin_ms;
}

const parseDiscovery = expecting('the polling interval of the proxy, such as 30s (at most 10m), or off', (text) =>
  text === 'off' ? 0 : parseInterval_ms(text),
);

export const discoveryLabel = labelRow('shoal.lb.discovery', parseDiscovery, {
  help: 'Polling interval of a reverse proxy that discovers tasks. A stopping task keeps running for this interval plus 5 s. Not needed for Traefik',
  example: '30s',
  guide: 'reverse-proxies.md#rolling-updates-behind-a-proxy',
});

/** Whether the labels have Traefik send to the service's tasks, and not to its virtual IP. Traefik ignores the case of their names. */
function routesTraefikToTasks(labels: LabelMap): boolean {
  let isRouted = false;
  for (const [name, value] of Object.entries(labels)) {
    if (!/^traefik\./i.test(name)) continue;
    const isTrue = /^(?:1|t|true)$/i.test(value);
    if (/^traefik\.enable$/i.test(name) && !isTrue) return false;
    if (/^traefik\.(?:swarm|docker)\.lbswarm$/i.test(name) && isTrue) return false;
    isRouted = true;
  }
  return isRouted;
}

/**
 * How often the service asks for tasks if it is Traefik; undefined if it cannot be. Under another name and with its settings in a file, only the
 * mounted socket gives it away. Files are not read. `isKnown`: Traefik has been found by its name or settings, so a socket says nothing.
 */
export function traefikInterval_ms(spec: ServiceSpec | null, isKnown = false): number | undefined {
  const container = spec?.TaskTemplate?.ContainerSpec;
  if (!container) return undefined;
  const settings = [...container.Command, ...container.Args, ...container.Env].join(' ');
  const mayBeTraefik =
    /traefik[^/]*$/.test(container.Image) ||
    /providers[._](?:swarm|docker)/i.test(settings) ||
    (!isKnown && container.Mounts.some(({ Source }) => /\/(?:docker|shoal)\.sock$/.test(Source)));
  if (!mayBeTraefik) return undefined;
  const [, text = ''] =
    /providers[._](?:swarm[._]|docker[._]swarmMode)refreshSeconds[= ]["']?([\w.]+)/i.exec(settings) ?? [];
  return parseInterval_ms(/^\d+$/.test(text) ? `${text}s` : text) ?? traefikInterval_ms_default;
}

function parseInterval_ms(text: string): number | undefined {
  try {
    const interval_ms = parseDuration(text) / 1e6;
    return interval_ms > 0 && interval_ms <= interval_ms_max ? interval_ms : undefined;
  } catch {
    return undefined;
  }
}
