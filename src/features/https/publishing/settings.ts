import { isDeepStrictEqual } from 'node:util';
import { isBeingMoved } from '../../../manager/reconcile/placement/rebalancing.js';
import { complete } from '../../../model/encoding/codec.js';
import { dataPathAddressOf } from '../../../model/network/data-path.js';
import { sendsEncrypted } from '../../../model/network/node-encryption.js';
import type { GitSource, HttpCertificate, HttpSettings, Node, ProxyNode, Task } from '../../../model/types.js';
import { tunnelAddress, tunnelAddresses } from '../../../network/kernel/identifiers.js';
import { peerOf } from '../../../network/routes/network-table.js';
import type { Change, Commit, View } from '../../../store/view.js';
import { httpKeysOf } from '../certificates/served.js';
import { httpClusterLabels } from '../labels.js';
import { clusterSourcesOf, sourcesOfNetwork, sourcesOfNode } from '../routes/cluster-sources.js';
import { httpRoleOf } from '../routes/node-roles.js';
import { archivesAccessLog, entrancePortsPublishedBy, plainPort, securePort } from './proxy-options.js';

/** The settings of the entrances. Those of a node that forwards have nothing with which it could read or answer a request. */
export function settingsByRole(view: View, hasAllowLists = false): Record<'proxy' | 'forward', HttpSettings> {
  const labels = view.cluster()?.Spec?.Labels ?? {};
  const keys = httpKeysOf(view);
  const taken = new Set([...view.list('Service')].flatMap(entrancePortsPublishedBy));
  const senders = httpClusterLabels.proxyProtocol.read(labels);
  const watched = [...view.list('GitSource')].filter(({ Settings }) => Settings!.IsWatched);
  const trusted = [...(httpClusterLabels.trustedProxies.read(labels) ?? [])];
  // Only then: the map is sent to all nodes again whenever one joins.
  const namesNodes = view.cluster()?.NodeEncryption && (hasAllowLists || trusted.length > 0 || senders);
  const shared = {
    ...(namesNodes && { TunnelClients: { NodeAddresses: nodesByTunnelAddress(view) } }),
    ...(senders && { ProxyProtocol: { Subnets: senders } }),
    PlainPort: taken.has(plainPort) ? 0 : plainPort,
    SecurePort: taken.has(securePort) ? 0 : securePort,
    TrustedProxies: trusted,
    ForwardingKey: keys?.ForwardingKey,
    RequiresNonce: true, // without it, a proxy of 0.5.0 accepts headers that can be replayed
  };
  return {
    proxy: complete('HttpSettings', {
      ...shared,
      Role: 'proxy',
      LogsAccess: httpClusterLabels.accessLog.read(labels) === 'on',
      ...(archivesAccessLog(view.cluster()) && { ArchivesAccess: true }),
      ...(hasAllowLists && { ClusterSources: { Subnets: clusterSourcesOf(view) } }),
      TicketKey: keys?.TicketKey,
      Challenges: [...view.list('HttpCertificate')].flatMap(({ Challenge }) => Challenge ?? []),
      ...(watched.length > 0 && { Webhooks: { Secrets: Object.fromEntries(watched.map(webhookOf)) } }),
      StreamDraining: { MovedTaskIDs: movedTaskIDs(view) },
    }),
    forward: complete('HttpSettings', { ...shared, Role: 'forward', Proxies: proxyNodes(view) }),
  };
}

/** Whether `settingsByRole`, or the role of a node, may be another. */
export function affectsHttpSettings({ changes }: Commit): boolean {
  return changes.some((change) => {
    if (change.kind === 'Task') return [change.before, change.after].some((task) => task && isBeingMoved(task as Task));
    if (change.kind === 'Service') return differIn(change, entrancePortsPublishedBy);
    if (change.kind === 'Node')
      return differIn(change, (node: Node) => [
        httpRoleOf(node),
        listens(node),
        proxyNode(node),
        sourcesOfNode(node),
        [node.Number, dataPathAddressOf(node)],
      ]);
    if (change.kind === 'Network') return differIn(change, sourcesOfNetwork);
    if (change.kind === 'HttpCertificate') return differIn(change, ({ Challenge }: HttpCertificate) => Challenge);
    if (change.kind === 'GitSource')
      return differIn(change, (source: GitSource) => source.Settings!.IsWatched && webhookOf(source));
    return change.kind === 'Cluster' || change.kind === 'HttpKeys';
  });
}

function nodesByTunnelAddress(view: View): Record<string, string> {
  const peers = [...view.list('Node')].flatMap((node) => peerOf(node, view.cluster()) ?? []);
  return Object.fromEntries(peers.flatMap((peer) => tunnelAddresses(peer).map((one) => [one, peer.Address])));
}

const webhookOf = ({ WebhookID, Secrets }: GitSource) => [WebhookID, Secrets!.WebhookSecret] as const;

function movedTaskIDs(view: View): string[] {
  const tasks = [...view.list('Node')].flatMap(({ ID }) => [...view.allocationOf(ID).itemized]);
  return tasks.filter((task) => isBeingMoved(task) && task.DesiredState !== 'remove').map(({ ID }) => ID);
}

function differIn<T>({ before, after }: Change, part: (object: T) => unknown): boolean {
  return !isDeepStrictEqual(before && part(before as T), after && part(after as T));
}

/** Those that listen. Without any, all are worth a try: a proxy serves on while its daemon restarts, or its engine is down. */
function proxyNodes(view: View): ProxyNode[] {
  const all = [...view.list('Node')].filter((node) => httpRoleOf(node) === 'proxy' && node.Status?.Addr);
  const listening = all.filter(listens);
  const proxies = listening.length > 0 ? listening : all;
  if (!sendsEncrypted(view.cluster())) return proxies.map(proxyNode);
  return proxies
    .flatMap((node) => peerOf(node, view.cluster()) ?? [])
    .map((peer) => ({ NodeID: peer.ID, Address: tunnelAddress(peer), IsInTunnel: true }));
}

const listens = ({ Status, Description }: Node) =>
  Status?.State === 'ready' && Description?.Http?.Role === 'proxy' && Description.Http.Ports.length > 0;

const proxyNode = ({ ID, Status, Description }: Node): ProxyNode => ({
  NodeID: ID,
  Address: Description?.Http?.Address ?? Status?.Addr ?? '',
});
