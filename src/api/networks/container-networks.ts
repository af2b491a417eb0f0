import { stringifyJSON } from '../../model/encoding/exact-json.js';
import { ShoalError } from '../../model/errors.js';
import { formatIP, parseIP } from '../../model/network/ip.js';
import type { Network } from '../../model/types.js';
import { addressesLabel, nameserversLabel, resolversLabel } from '../../worker/networks/network-labels.js';
import type { ContainerNetworks } from '../backend.js';
import { tryParseExactJSON } from '../engine/engine-request.js';
import { proxyRequest } from '../engine/proxy.js';
import { readBody } from '../http/request-body.js';
import type { Api, RequestContext } from '../http/request-context.js';
import { sendEmpty } from '../http/response.js';
import type { Route } from '../http/router.js';

/**
 * Unmanaged containers on cluster networks (decision 32). The engine creates and starts them; requests are changed on their way to it, so that they
 * name the engine's bridges.
 */
export const containerNetworkRoutes: readonly Route[] = [
  { method: 'POST', pattern: '/containers/create', access: 'admins', handle: create },
  { method: 'POST', pattern: '/containers/{id}/start', access: 'admins', handle: start },
  { method: 'POST', pattern: '/containers/{id}/restart', access: 'admins', handle: start },
  { method: 'POST', pattern: '/networks/{id}/connect', access: 'admins', handle: connect },
  { method: 'POST', pattern: '/networks/{id}/disconnect', access: 'admins', handle: disconnect },
];

type JSONObject = Record<string, unknown>;

async function create(api: Api, context: RequestContext): Promise<void> {
  const { local: own } = api.engines;
  const containers = api.backend.containerNetworks();
  if (containers === undefined) return proxyRequest(api, context, own);
  const body = await readBody(api, context);
  const request = parseObject(body);
  const isChanged = request !== undefined && (await attachToNetworks(request, containers));
  return proxyRequest(api, context, own, isChanged ? Buffer.from(stringifyJSON(request)) : body);
}

/** Replaces cluster networks in the request by the engine's names for them. Returns false if the request names none. */
async function attachToNetworks(request: JSONObject, containers: ContainerNetworks): Promise<boolean> {
  const host = copyObject(request.HostConfig);
  const endpoints = copyObject(copyObject(request.NetworkingConfig).EndpointsConfig);
  const names = new Set([String(host.NetworkMode ?? ''), ...Object.keys(endpoints)]);
  const networks = [...names].flatMap((name) => {
    const network = containers.find(name);
    return network === undefined ? [] : [{ name, network }];
  });
  if (networks.length === 0) return false;
  const labels = copyObject(request.Labels);
  const addresses: string[] = [];
  let gateway = '';
  for (const { name, network } of networks) {
    const endpoint = copyObject(endpoints[name]);
    const requested = requestedAddresses(endpoint, network);
    const bridge = await containers.ensureNetwork(network, requested);
    gateway ||= bridge.gateway;
    if (host.NetworkMode === name) host.NetworkMode = bridge.name;
    addresses.push(requested.address, requested.address6);
    delete endpoints[name];
    delete endpoint.NetworkID; // the cluster's id, which the engine does not know
    endpoints[bridge.name] = endpoint;
  }
  request.HostConfig = host;
  request.NetworkingConfig = { ...copyObject(request.NetworkingConfig), EndpointsConfig: endpoints };
  if (gateway === '') return true; // on per-node networks alone, whose addresses and names are the engine's
  const chosen = addresses.filter((address) => address !== '');
  if (chosen.length > 0) labels[addressesLabel] = chosen.join(' ');
  const given = {
    Nameservers: copyList(host.Dns),
    Search: copyList(host.DnsSearch),
    Options: copyList(host.DnsOptions),
  };
  const resolver = await containers.resolverConfig(given, labels, gateway);
  for (const copied of [nameserversLabel, resolversLabel]) delete labels[copied];
  request.Labels = { ...labels, ...resolver.Labels };
  request.HostConfig = { ...host, ...resolver.HostConfig };
  return true;
}

async function start(api: Api, context: RequestContext): Promise<void> {
  const engine = await api.engines.engineFor(context.path);
  const containers = api.backend.containerNetworks();
  const go = () => proxyRequest(api, context, engine);
  if (containers === undefined || engine !== api.engines.local) return go();
  await containers.startWithAddresses(context.params.id!, go);
}

async function connect(api: Api, context: RequestContext): Promise<void> {
  const attachment = await readAttachmentRequest(api, context);
  if (attachment === undefined) return;
  const { containers, network, container, request } = attachment;
  const endpoint = copyObject(request.EndpointConfig);
  const aliases = copyList(endpoint.Aliases);
  await containers.connect(container, network, { ...requestedAddresses(endpoint, network), aliases });
  sendEmpty(context, 200);
}

async function disconnect(api: Api, context: RequestContext): Promise<void> {
  const attachment = await readAttachmentRequest(api, context);
  if (attachment === undefined) return;
  await attachment.containers.disconnect(attachment.container, attachment.network);
  sendEmpty(context, 200);
}

/** The container and cluster network of the request. Undefined if it was for the engine, to which it has then been forwarded. */
async function readAttachmentRequest(
  api: Api,
  context: RequestContext,
): Promise<{ containers: ContainerNetworks; network: Network; container: string; request: JSONObject } | undefined> {
  const body = await readBody(api, context);
  const containers = api.backend.containerNetworks();
  const network = containers?.find(context.params.id!);
  const request = parseObject(body);
  const container = request?.Container;
  if (containers === undefined || network === undefined || typeof container !== 'string' || container === '') {
    await proxyRequest(api, context, api.engines.local, body);
    return undefined;
  }
  return { containers, network, container, request: request! };
}

/** The requested addresses on a network; '' for any. */
function requestedAddresses(endpoint: JSONObject, network: Network): { address: string; address6: string } {
  const config = copyObject(endpoint.IPAMConfig);
  const read = (field: 'IPv4Address' | 'IPv6Address') => {
    const address = config[field] ?? '';
    if (typeof address === 'string') return normalizedIP(address);
    throw new ShoalError('invalid-argument', `IPAMConfig.${field} of network ${network.Spec?.Name}: must be a string`);
  };
  return { address: read('IPv4Address'), address6: read('IPv6Address') };
}

/** An IP address in canonical form; other text unchanged. */
function normalizedIP(text: string): string {
  const address = parseIP(text);
  return address === undefined ? text : formatIP(address);
}

/** The body's object; undefined of anything else, of which the engine says what is wrong with it. */
function parseObject(body: Buffer): JSONObject | undefined {
  const value = tryParseExactJSON(body.toString('utf8'));
  return isObject(value) ? value : undefined;
}

function copyObject(value: unknown): JSONObject {
  return isObject(value) ? { ...value } : {};
}

function copyList(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

function isObject(value: unknown): value is JSONObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
