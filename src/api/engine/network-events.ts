import { stringifyJSON } from '../../model/encoding/exact-json.js';
import type { Filters } from '../http/filters.js';
import type { ClusterBridges } from './cluster-bridges.js';
import { tryParseExactJSON } from './engine-request.js';

interface EngineEvent {
  Type?: unknown;
  Actor?: { ID?: unknown; Attributes?: Record<string, unknown> | null } | null;
}

/**
 * Whole lines of an engine's events, with the cluster's networks in place of their bridges. Applies the filter `network`, by the engine's rule: the
 * engine cannot, as it does not know the cluster's IDs.
 */
export async function withClusterNetworkEvents(
  lines: Buffer,
  bridges: ClusterBridges,
  filters: Filters,
): Promise<Buffer | string> {
  if (!filters.has('network') && !lines.includes('"Type":"network"')) return lines;
  let shown = '';
  for (const line of lines.toString('utf8').split(/(?<=\n)/)) {
    const event = tryParseExactJSON(line) as EngineEvent | null | undefined;
    const { ID, Attributes } = event?.Actor ?? {};
    if (event?.Type === 'network' && typeof ID === 'string') await bridges.learn([ID]).catch(() => {}); // the engine stops
    const network = event?.Type === 'network' ? bridges.get(ID)?.network : undefined;
    const names = [ID, Attributes?.name, network?.id, network?.name].filter((name) => typeof name === 'string');
    if (names.length > 0 && !names.some((name) => filters.matchesPrefix('network', name))) continue;
    const Actor = network && {
      ID: network.id,
      Attributes: { ...Attributes, name: network.name, type: network.driver },
    };
    shown += Actor === undefined ? line : `${stringifyJSON({ ...event, Actor })}\n`;
  }
  return shown;
}
