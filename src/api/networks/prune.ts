import { ShoalError } from '../../model/errors.js';
import type { Network } from '../../model/types.js';
import { referencedNetworkIDs } from '../../store/networks.js';
import type { View } from '../../store/view.js';
import { networkLabel } from '../../worker/networks/network-labels.js';
import { openRequest, waitForResponse } from '../engine/engine-request.js';
import { engineRequestTarget } from '../engine/proxy.js';
import { type Filters, parseFilters } from '../http/filters.js';
import type { Api, RequestContext } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import { propose } from '../objects/propose.js';

/** Removes what nothing uses, here and in the cluster; the bridges of the cluster's networks are left to the agent. */
export async function pruneNetworks(api: Api, context: RequestContext): Promise<void> {
  const filters = parseFilters(context, ['until', 'label', 'label!']);
  const deleted = await pruneEngineNetworks(api, context, filters);
  const manager = api.backend.manager();
  if (manager !== undefined) {
    const view = await manager.read();
    for (const network of view.list('Network')) {
      if (isNetworkInUse(network, view) || !isPrunable(network, filters, api.clock.now())) continue;
      try {
        await propose(api, manager, [{ Action: 'remove', Kind: 'Network', ID: network.ID }]);
        deleted.push(network.Spec?.Name ?? network.ID);
      } catch (error) {
        api.log.info('could not prune a network', { network: network.ID, error: String(error) });
      }
    }
  }
  sendJSON(context, 200, { NetworksDeleted: deleted.length === 0 ? null : deleted });
}

function isPrunable({ Spec, CreatedAt }: Network, filters: Filters, now: number): boolean {
  const labels = Spec?.Labels ?? {};
  if (!filters.matchesLabels('label', labels)) return false;
  if (filters.get('label!').some((unwanted) => hasLabel(labels, unwanted))) return false;
  const [until] = filters.get('until');
  return until === undefined || Date.parse(CreatedAt) < parseUntil(until, now);
}

function hasLabel(labels: Readonly<Record<string, string>>, wanted: string): boolean {
  const [key = '', value] = wanted.split(/=(.*)/s);
  return Object.hasOwn(labels, key) && (value === undefined || labels[key] === value);
}

/** A duration before now, seconds since 1970, or a date. */
function parseUntil(text: string, now: number): number {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text) * 1000;
  const units = { h: 3_600_000, m: 60_000, s: 1000, ms: 1 };
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)(ms|h|m|s)/g)];
  if (parts.length > 0 && parts.map(([part]) => part).join('') === text) {
    return now - parts.reduce((sum, [, count, unit]) => sum + Number(count) * units[unit as keyof typeof units], 0);
  }
  const at = Date.parse(text);
  if (Number.isNaN(at))
    throw new ShoalError('invalid-argument', `until: ${text.slice(0, 100)} is neither a time nor a duration`);
  return at;
}

async function pruneEngineNetworks(api: Api, context: RequestContext, filters: Filters): Promise<string[]> {
  const { local: own } = api.engines;
  const passed: Record<string, readonly string[]> = { 'label!': [...filters.get('label!'), networkLabel] };
  for (const name of ['until', 'label']) if (filters.has(name)) passed[name] = filters.get(name);
  const target = await engineRequestTarget(context, own.version);
  const path = `${target.split('?', 1)[0]}?filters=${encodeURIComponent(JSON.stringify(passed))}`;
  const request = await openRequest(own.connect, {
    method: 'POST',
    path,
    headers: { 'Content-Length': 0 },
    signal: context.closed,
  });
  request.end();
  const response = await own.watch.waitFor(waitForResponse(request));
  let text = '';
  for await (const chunk of response as AsyncIterable<Buffer>) text += chunk.toString('utf8');
  const body = JSON.parse(text || '{}') as { NetworksDeleted?: string[] | null; message?: string };
  if (response.statusCode !== 200)
    throw new ShoalError('unavailable', body.message ?? 'the engine could not prune its networks');
  return body.NetworksDeleted ?? [];
}

/** Whether a service or a task names the network. */
export function isNetworkInUse({ ID }: Network, view: View): boolean {
  for (const service of view.list('Service')) if (referencedNetworkIDs(service).includes(ID)) return true;
  for (const task of view.list('Task'))
    if (task.NetworksAttachments.some(({ Network }) => Network?.ID === ID)) return true;
  return false;
}
