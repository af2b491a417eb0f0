import type { MetricDescription } from '../../model/metrics/event-metrics.js';

/** A metric that is computed when it is read. */
export interface ScrapedMetric extends MetricDescription {
  type: 'counter' | 'gauge';
  /** What several series become that share their labels; by default their sum. */
  combine?: 'minimum';
}

const gauge = (help: string, labels: readonly string[] = [], openLabels = labels): ScrapedMetric => ({
  type: 'gauge',
  help,
  labels,
  openLabels,
});
const byState = (help: string) => gauge(help, ['state'], []);
const ofService = (help: string) => gauge(help, ['service']);

/** By name. Those of `swarm_*`, `engine_*` and `process_*` are Docker's. */
export const scrapedMetrics = {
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
  shoal_engine_up: gauge("Whether this node's Docker Engine answers"),
  shoal_cluster_has_leader: gauge('Whether the managers have a leader, as this one sees it'),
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
  shoal_node_certificate_remaining_days: {
    ...gauge("Days until a node's certificate ends", ['node_id', 'node']),
    combine: 'minimum',
  },
  shoal_root_certificate_remaining_days: gauge("Days until the cluster's root certificate ends"),
  shoal_service_desired_replicas: ofService('Tasks that a service is to have'),
  shoal_service_running_replicas: ofService('Tasks of a service that run, without those on lost nodes'),
  shoal_service_last_run_failed: ofService(
    'Whether the last run of a service with a schedule failed or was missed, or the present one has failed three times',
  ),
  shoal_service_min_replicas: ofService('The fewest replicas that autoscaling may give a service'),
  shoal_service_max_replicas: ofService('The most replicas that autoscaling may give a service'),
  shoal_service_scale_state: gauge(
    'Autoscaled services by their state: active, idle, at-maximum or unmeasured',
    ['service', 'state'],
    ['service'],
  ),
  shoal_service_update_state: gauge(
    'Services by the state of their last update; none for a service that was never updated',
    ['service', 'state'],
    ['service'],
  ),
  shoal_service_canary_state: gauge(
    'Services that have had canaries, by the state of the last ones',
    ['service', 'state'],
    ['service'],
  ),
  shoal_backup_age_seconds: gauge(
    "Age of this manager's last good scheduled backup; until the first one, the time since the daemon started",
  ),
  shoal_backup_failed: gauge("Whether this manager's last attempt to make a scheduled backup failed"),
  shoal_task_cpu_seconds_total: {
    type: 'counter',
    help: 'Processor time of the task on this node',
    labels: ['service', 'task'],
    openLabels: ['service', 'task'],
  },
  shoal_task_memory_bytes: gauge('Memory of the task on this node, without the cache that the kernel can drop', [
    'service',
    'task',
  ]),
  shoal_tasks_waiting: gauge('Tasks that wait for a node, by what most nodes lack', ['reason'], []),
  shoal_network_free_addresses: gauge('IPv4 addresses that services and tasks can still get on an overlay network', [
    'network',
  ]),
} as const satisfies Record<string, ScrapedMetric>;

export type ScrapedMetricName = keyof typeof scrapedMetrics;
