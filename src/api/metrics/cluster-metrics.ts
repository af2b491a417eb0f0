import { X509Certificate } from 'node:crypto';
import { scalePolicyOf } from '../../features/autoscaling/scale-policy.js';
import { observedRun } from '../../manager/reconcile/slots/observed-run.js';
import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import { featureLevelOf, shoalVersionOf } from '../../model/feature-level.js';
import { contains, familyOf, lastAddress, looksLikeIPv6 } from '../../model/network/ip.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import { subnetsOf } from '../../model/network/subnets.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { isFinal, taskStates } from '../../model/task/task-states.js';
import type { Network, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { LastBackup, ManagerBackend } from '../backend.js';
import { countServiceTasks } from '../services/service-status.js';
import type { Scrape } from './scrape.js';
import { waitingReason, waitingReasons } from './waiting-reasons.js';

/** About a millisecond's work. */
const tasksPerChunk = 2_000;
const day_ms = 24 * 60 * 60 * 1000;
const nodeStates = ['unknown', 'down', 'ready', 'disconnected'];

/** What Docker reports on a node that is no manager, too. */
export function addEmptyCluster(scrape: Scrape): void {
  scrape.add('swarm_manager_leader', 0);
  for (const state of nodeStates) scrape.add('swarm_manager_nodes', 0, { state });
  for (const state of taskStates) scrape.add('swarm_manager_tasks_total', 0, { state });
  for (const kind of ['services', 'networks', 'secrets', 'configs'] as const) {
    scrape.add(`swarm_manager_${kind}_total`, 0);
  }
}

/**
 * What follows from the state of the cluster, as this manager has it: without the leader, which the state may be behind. Yields to the event loop,
 * so that a large cluster's manager goes on working; changes meanwhile may or may not be counted.
 */
export async function addClusterMetrics(scrape: Scrape, manager: ManagerBackend, nodeID: string, now_ms: number) {
  const { view } = manager;
  const managers = manager.managers();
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
  addCluster(scrape, view, now_ms);
  addNodes(scrape, view, now_ms);
  const addresses = await addTasks(scrape, view);
  await addServices(scrape, view, addresses);
  for (const network of view.list('Network')) {
    if (isPerNode(network)) continue; // the nodes assign its addresses
    const free = assignableCount(network) - (addresses.get(network.ID) ?? 0);
    scrape.add('shoal_network_free_addresses', Math.max(0, free), { network: network.Spec?.Name ?? '' });
  }
}

function addCluster(scrape: Scrape, view: View, now_ms: number): void {
  const cluster = view.cluster();
  if (cluster === undefined) return;
  scrape.add('shoal_cluster_feature_level', featureLevelOf(cluster));
  const root = cluster.RootCA?.CertificatePEM ?? '';
  if (root !== '') scrape.add('shoal_root_certificate_remaining_days', (endOf(root) - now_ms) / day_ms);
}

export function addBackup(scrape: Scrape, { time, failure }: LastBackup, now_ms: number): void {
  const since_ms = time === '' ? now_ms - process.uptime() * 1000 : Date.parse(time);
  scrape.add('shoal_backup_age_seconds', Math.max(0, now_ms - since_ms) / 1000);
  scrape.add('shoal_backup_failed', failure === '' ? 0 : 1);
}

let lastRoot = { pem: '', end_ms: 0 };

function endOf(pem: string): number {
  if (lastRoot.pem !== pem) lastRoot = { pem, end_ms: Date.parse(new X509Certificate(pem).validTo) };
  return lastRoot.end_ms;
}

function addNodes(scrape: Scrape, view: View, now_ms: number): void {
  for (const state of nodeStates) scrape.add('swarm_manager_nodes', 0, { state });
  for (const node of view.list('Node')) {
    const state = node.Status?.State ?? '';
    scrape.add('swarm_manager_nodes', 1, { state: nodeStates.includes(state) ? state : 'unknown' });
    const labels = { node_id: node.ID, node: nodeDisplayName(node) };
    const engine_version = node.Description?.Engine?.EngineVersion ?? '';
    scrape.add('shoal_node_info', 1, { ...labels, version: shoalVersionOf(node), engine_version });
    const end_ms = Date.parse(node.CertificateExpiry);
    if (!Number.isNaN(end_ms)) {
      scrape.add('shoal_node_certificate_remaining_days', (end_ms - now_ms) / day_ms, labels);
    }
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
async function addServices(scrape: Scrape, view: View, addresses: Map<string, number>): Promise<void> {
  let counted = 0;
  for (const service of [...view.list('Service')]) {
    const name = { service: service.Spec?.Name ?? '' };
    const { RunningTasks, DesiredTasks, CompletedTasks } = countServiceTasks(view, service);
    if (service.CanaryStatus)
      scrape.add('shoal_service_canary_state', 1, { ...name, state: service.CanaryStatus.State });
    const total = service.Spec?.Mode?.ReplicatedJob?.TotalCompletions ?? Number.POSITIVE_INFINITY;
    const runs = service.ScheduleStatus?.Runs.map((run) => observedRun(service, run, view.tasksOfService(service.ID)));
    const isBetweenRuns = runs?.every(({ State }) => State !== 'running') ?? false;
    const remaining = isBetweenRuns ? 0 : Math.max(0, total - CompletedTasks); // a job that is done is to have none
    if (runs !== undefined) {
      const lastRun = runs.findLast(({ State }) => State !== 'running' && State !== 'skipped')?.State ?? '';
      const hasFailed = lastRun === 'failed' || lastRun === 'missed' || failsAgainAndAgain(view, service);
      scrape.add('shoal_service_last_run_failed', hasFailed ? 1 : 0, name);
    }
    scrape.add('shoal_service_desired_replicas', Math.min(DesiredTasks, remaining), name);
    scrape.add('shoal_service_running_replicas', RunningTasks, name);
    addAutoscaling(scrape, service);
    const state = service.UpdateStatus?.State ?? '';
    if (state !== '') scrape.add('shoal_service_update_state', 1, { ...name, state });
    for (const { NetworkID, Addr } of service.Endpoint?.VirtualIPs ?? []) {
      if (!looksLikeIPv6(Addr)) increase(addresses, NetworkID);
    }
    counted += 1 + DesiredTasks;
    if (counted < tasksPerChunk) continue;
    counted = 0;
    await yieldToEventLoop();
  }
}

function addAutoscaling(scrape: Scrape, { Spec, ScaleStatus }: Service): void {
  const policy = scalePolicyOf(Spec);
  if (policy === undefined) return;
  const service = Spec?.Name ?? '';
  scrape.add('shoal_service_min_replicas', policy.min, { service });
  scrape.add('shoal_service_max_replicas', policy.max, { service });
  if (ScaleStatus !== null) scrape.add('shoal_service_scale_state', 1, { service, state: ScaleStatus.State });
}

/** Whether tasks of the job's current iteration have failed three times: with the default restart policy such a run never ends. */
function failsAgainAndAgain(view: View, { ID, JobStatus }: Service): boolean {
  const tasks = [...view.tasksOfService(ID)].filter(
    ({ JobIteration, Status }) => JobIteration?.Index === JobStatus?.JobIteration?.Index && Status?.State === 'failed',
  );
  return tasks.length >= 3;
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
