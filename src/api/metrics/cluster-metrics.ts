import type { ManagerFacts } from '../../manager/status/cluster-problems.js';
import type { Judgement } from '../../manager/status/judgement.js';
import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import { featureLevelOf, shoalVersionOf } from '../../model/feature-level.js';
import { valuesOf } from '../../model/generated/unions.js';
import { contains, familyOf, lastAddress, looksLikeIPv6 } from '../../model/network/ip.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import { subnetsOf } from '../../model/network/subnets.js';
import { isLowOnDisk } from '../../model/node/disks.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { isJob } from '../../model/service/service-mode.js';
import { isFinal, taskStates } from '../../model/task/task-states.js';
import type { Network, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { countServiceTasks } from '../services/service-status.js';
import { filledBoard } from '../system/status.js';
import type { Scrape } from './scrape.js';
import { featureGauges, featureMetrics } from './scraped-metrics.js';
import { waitingReason, waitingReasons } from './waiting-reasons.js';

/** About a millisecond's work. */
const tasksPerChunk = 2_000;
const day_s = 24 * 60 * 60;

/** What Docker reports on a node that is no manager, too. */
export function addEmptyCluster(scrape: Scrape): void {
  scrape.add('swarm_manager_leader', 0);
  for (const state of valuesOf.NodeState) scrape.add('swarm_manager_nodes', 0, { state });
  for (const state of taskStates) scrape.add('swarm_manager_tasks_total', 0, { state });
  for (const kind of ['services', 'networks', 'secrets', 'configs'] as const) {
    scrape.add(`swarm_manager_${kind}_total`, 0);
  }
}

/**
 * What follows from the state of the cluster, as this manager has it: without the leader, which the state may be behind. Yields to the event loop,
 * so that a large cluster's manager goes on working; changes meanwhile may or may not be counted.
 */
export async function addClusterMetrics(
  scrape: Scrape,
  view: View,
  facts: ManagerFacts,
  nodeID: string,
  now_ms: number,
) {
  const { managers } = facts;
  const states = [...managers.values()];
  scrape.add('swarm_manager_leader', managers.get(nodeID)?.leader === true ? 1 : 0);
  scrape.add('shoal_cluster_has_leader', states.some(({ leader }) => leader) ? 1 : 0);
  for (const reachable of [true, false]) {
    const count = states.filter((state) => state.reachable === reachable).length;
    scrape.add('shoal_cluster_managers', count, { reachable: String(reachable) });
  }
  scrape.add('swarm_manager_services_total', view.count('Service'));
  scrape.add('swarm_manager_networks_total', view.count('Network'));
  scrape.add('swarm_manager_secrets_total', view.count('Secret'));
  scrape.add('swarm_manager_configs_total', view.count('Config'));
  addCluster(scrape, view, facts, now_ms);
  addNodes(scrape, view, now_ms);
  const addresses = await addTasks(scrape, view);
  const board = await filledBoard(view, now_ms);
  for (const { Code: code, Severity: severity, Facts } of board.report(facts, now_ms).Problems) {
    scrape.add('shoal_problems', 1, { code, severity, service: Facts.service ?? '', node: Facts.node ?? '' });
  }
  await addServices(scrape, view, (service) => board.judge(service, now_ms), addresses, now_ms);
  for (const [name, { read }] of featureMetrics) {
    for (const [value, labels] of read(view, now_ms)) scrape.add(name, value, labels);
  }
  for (const network of view.list('Network')) {
    if (isPerNode(network)) continue; // the nodes assign its addresses
    const free = assignableCount(network) - (addresses.get(network.ID) ?? 0);
    scrape.add('shoal_network_free_addresses', Math.max(0, free), { network: network.Spec?.Name ?? '' });
  }
}

function addCluster(scrape: Scrape, view: View, { rootCertificateEnd_ms, backup }: ManagerFacts, now_ms: number): void {
  const cluster = view.cluster();
  if (cluster !== undefined) scrape.add('shoal_cluster_feature_level', featureLevelOf(cluster));
  if (rootCertificateEnd_ms !== undefined) addRemaining(scrape, 'root', rootCertificateEnd_ms - now_ms);
  if (backup === undefined) return;
  scrape.add('shoal_backup_age_seconds', Math.max(0, now_ms - backup.since_ms) / 1000);
  scrape.add('shoal_backup_failed', backup.failure === '' ? 0 : 1);
}

function addRemaining(scrape: Scrape, owner: 'root' | 'node', remaining_ms: number, labels = {}): void {
  scrape.add(`shoal_${owner}_certificate_remaining_seconds`, remaining_ms / 1000, labels);
  scrape.add(`shoal_${owner}_certificate_remaining_days`, remaining_ms / 1000 / day_s, labels);
}

function addNodes(scrape: Scrape, view: View, now_ms: number): void {
  for (const state of valuesOf.NodeState) scrape.add('swarm_manager_nodes', 0, { state });
  for (const node of view.list('Node')) {
    const state = node.Status?.State ?? 'unknown';
    scrape.add('swarm_manager_nodes', 1, { state: valuesOf.NodeState.includes(state) ? state : 'unknown' });
    const labels = { node_id: node.ID, node: nodeDisplayName(node) };
    const engine_version = node.Description?.Engine?.EngineVersion ?? '';
    scrape.add('shoal_node_info', 1, { ...labels, version: shoalVersionOf(node), engine_version });
    scrape.add('shoal_node_disk_low', Number(isLowOnDisk(node)), labels);
    const end_ms = Date.parse(node.CertificateExpiry);
    if (!Number.isNaN(end_ms)) addRemaining(scrape, 'node', end_ms - now_ms, labels);
  }
}

/** Returns the number of IPv4 addresses that tasks have, by network. */
async function addTasks(scrape: Scrape, view: View): Promise<Map<string, number>> {
  const states = new Map<string, number>(taskStates.map((state) => [state, 0]));
  const waiting = new Map(waitingReasons.map((reason) => [reason, 0]));
  const addresses = new Map<string, number>();
  const tasks = [...view.list('Task')];
  for (const [at, task] of tasks.entries()) {
    if (at % tasksPerChunk === tasksPerChunk - 1) await yieldToEventLoop();
    const state = task.Status?.State ?? 'new';
    increase(states, states.has(state) ? state : 'new');
    if (state === 'pending' && !isFinal(task.DesiredState)) increase(waiting, waitingReason(task.Status));
    if (!isFinal(state)) countAddresses(task, addresses);
  }
  for (const [state, count] of states) scrape.add('swarm_manager_tasks_total', count, { state });
  for (const [reason, count] of waiting) scrape.add('shoal_tasks_waiting', count, { reason });
  return addresses;
}

function countAddresses({ NetworksAttachments: attachments }: Task, addresses: Map<string, number>): void {
  for (const { Network: network, Addresses: list } of attachments) {
    for (const address of list) if (!looksLikeIPv6(address)) increase(addresses, network?.ID ?? '');
  }
}

/** Adds the services' own addresses to `addresses`. */
async function addServices(
  scrape: Scrape,
  view: View,
  judge: (service: Service) => Judgement,
  addresses: Map<string, number>,
  now_ms: number,
): Promise<void> {
  let counted = 0;
  for (const service of [...view.list('Service')]) {
    const name = { service: service.Spec?.Name ?? '' };
    const judgement = judge(service);
    const { IsUp, Ready, Desired, Update } = judgement.health;
    const { RunningTasks, DesiredTasks } = countServiceTasks(view, service);
    const remaining = isJob(service.Spec?.Mode) ? Desired - Ready : Desired; // a job that is done is to have none
    scrape.add('shoal_service_up', Number(IsUp), name);
    scrape.add('shoal_service_desired_replicas', Math.min(DesiredTasks, remaining), name);
    scrape.add('shoal_service_running_replicas', RunningTasks, name);
    if (Update) scrape.add('shoal_service_update_state', 1, { ...name, state: Update.State });
    for (const [metric, { read }] of featureGauges) {
      const value = read(service, judgement, { view, service, now_ms });
      if (typeof value === 'number') scrape.add(metric, value, name);
      else if (value !== undefined) scrape.add(metric, 1, { ...name, state: value });
    }
    for (const { NetworkID, Addr } of service.Endpoint?.VirtualIPs ?? []) {
      if (!looksLikeIPv6(Addr)) increase(addresses, NetworkID);
    }
    counted += 1 + DesiredTasks;
    if (counted < tasksPerChunk) continue;
    counted = 0;
    await yieldToEventLoop();
  }
}

/** The IPv4 addresses that a network has for services and tasks. */
function assignableCount(network: Network): number {
  return subnetsOf(network)
    .filter(({ range }) => familyOf(range.first) === 4)
    .map(({ range, reserved }) => {
      const inRange = [...reserved].filter((address) => contains(range, address)).length;
      return Number(lastAddress(range) - range.first) + 1 - inRange;
    })
    .reduce((sum, count) => sum + count, 0);
}

function increase(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
