import { featureStatuses } from '../../manager/status/judge-service.js';
import type { ScrapedMetric } from '../../model/metrics/event-metrics.js';

const gauge = (help: string, labels: readonly string[] = [], openLabels = labels): ScrapedMetric => ({
  type: 'gauge',
  help,
  labels,
  openLabels,
});
const byState = (help: string) => gauge(help, ['state'], []);
const ofService = (help: string) => gauge(help, ['service']);

/** What features measure of each service. Their names get a type of their own, so that a misspelt name of the core still does not compile. */
export const featureGauges = featureStatuses
  .flatMap(({ gauges = {} }) => Object.entries(gauges))
  .map(([name, described]) => [name as string & { isOfFeature: true }, described] as const);

export const featureMetrics = featureStatuses
  .flatMap(({ metrics = {} }) => Object.entries(metrics))
  .map(([name, described]) => [name as string & { isOfFeature: true }, described] as const);

/** By name. Those of `swarm_*`, `engine_*` and `process_*` are Docker's. */
const coreMetrics = {
  swarm_node_manager: gauge('Whether this node is a manager or not'),
  swarm_node_info: gauge('Information related to the swarm', ['swarm_id', 'node_id']),
  swarm_manager_leader: gauge('Indicates if this manager node is a leader'),
  swarm_manager_nodes: byState('The number of nodes'),
  swarm_manager_tasks_total: byState('The number of tasks in the cluster object store'),
  swarm_manager_services_total: gauge('The number of services in the cluster object store'),
  swarm_manager_networks_total: gauge('The number of networks in the cluster object store'),
  swarm_manager_secrets_total: gauge('The number of secrets in the cluster object store'),
  swarm_manager_configs_total: gauge('The number of configs in the cluster object store'),
  engine_daemon_engine_info: gauge('The information related to the engine and the OS it is running on', [
    'version',
    'commit',
    'architecture',
    'graphdriver',
    'kernel',
    'os',
    'os_type',
    'os_version',
    'daemon_id',
  ]),
  engine_daemon_engine_cpus_cpus: gauge('The number of cpus that the host system of the engine has'),
  engine_daemon_engine_memory_bytes: gauge('The number of bytes of memory that the host system of the engine has'),
  engine_daemon_container_states_containers: byState('The count of containers in various states'),
  engine_daemon_events_subscribers_total: gauge('The number of current subscribers to events'),
  process_cpu_seconds_total: { type: 'counter', help: 'Total user and system CPU time spent in seconds.' },
  process_resident_memory_bytes: gauge('Resident memory size in bytes.'),
  process_open_fds: gauge('Number of open file descriptors.'),
  process_start_time_seconds: gauge('Start time of the process since unix epoch in seconds.'),
  shoal_engine_up: gauge("Whether this node's Docker Engine responds"),
  shoal_cluster_has_leader: gauge('Whether the managers have a leader, as seen by this manager'),
  shoal_cluster_feature_level: gauge('The feature level of the cluster'),
  shoal_cluster_managers: {
    ...gauge('The number of managers, by whether they can be reached', ['reachable'], []),
    initial: [{ reachable: 'true' }, { reachable: 'false' }],
  },
  shoal_node_info: gauge('Nodes, with their versions of Shoal and of Docker Engine', [
    'node_id',
    'node',
    'version',
    'engine_version',
  ]),
  shoal_node_disk_low: gauge("Whether a node gets no new tasks because its engine's disk is full or nearly full", [
    'node_id',
    'node',
  ]),
  shoal_node_certificate_remaining_days: {
    ...gauge("Days until a node's certificate expires", ['node_id', 'node']),
    combine: 'minimum',
  },
  shoal_root_certificate_remaining_days: gauge("Days until the cluster's root certificate expires"),
  shoal_node_certificate_remaining_seconds: {
    ...gauge("Seconds until a node's certificate expires", ['node_id', 'node']),
    combine: 'minimum',
  },
  shoal_root_certificate_remaining_seconds: gauge("Seconds until the cluster's root certificate expires"),
  shoal_problems: gauge(
    'Problems that `shoal status` reports',
    ['code', 'severity', 'service', 'node'],
    ['service', 'node'],
  ),
  shoal_service_up: {
    ...ofService('Whether a service has all its replicas and its HTTP routes work, or needs no replicas now'),
    combine: 'minimum',
  },
  shoal_service_desired_replicas: ofService('Desired number of tasks of a service'),
  shoal_service_running_replicas: ofService('Running tasks of a service, excluding tasks on nodes that are down'),
  shoal_service_update_state: gauge(
    'Services by the state of their last update; none for a service that was never updated',
    ['service', 'state'],
    ['service'],
  ),
  shoal_backup_age_seconds: gauge(
    "Age of this manager's last successful scheduled backup; before the first backup, the time since the daemon started",
  ),
  shoal_backup_failed: gauge("Whether this manager's last scheduled backup failed"),
  shoal_task_cpu_seconds_total: {
    type: 'counter',
    help: 'CPU time used by a task on this node',
    labels: ['service', 'task'],
    openLabels: ['service', 'task'],
  },
  shoal_task_memory_bytes: gauge('Memory used by a task on this node, excluding reclaimable page cache', [
    'service',
    'task',
  ]),
  shoal_tasks_waiting: gauge(
    'Pending tasks that cannot be scheduled, by the reason that applies to most nodes',
    ['reason'],
    [],
  ),
  shoal_network_free_addresses: gauge('Free IPv4 addresses for services and tasks on an overlay network', ['network']),
} as const satisfies Record<string, ScrapedMetric>;

export type ScrapedMetricName = keyof typeof coreMetrics | (typeof featureGauges)[number][0];

export const scrapedMetrics: Readonly<Record<string, ScrapedMetric>> = {
  ...coreMetrics,
  ...Object.fromEntries(featureMetrics),
  ...Object.fromEntries(
    featureGauges.map(([name, { help, isState }]) => [
      name,
      isState ? gauge(help, ['service', 'state'], ['service']) : ofService(help),
    ]),
  ),
};
