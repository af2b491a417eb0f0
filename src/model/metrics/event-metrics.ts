/** How a metric is exported, and what it means. */
export interface MetricDescription {
  type: 'counter' | 'gauge' | 'histogram';
  help: string;
  labels?: readonly string[];
  /** Those of the labels that users and nodes choose the values of: the number of series is limited by them. */
  openLabels?: readonly string[];
  /** Upper bounds of a histogram's buckets, if they are not Docker's. */
  buckets?: readonly number[];
  /** Series that exist from the start, with 0. */
  initial?: readonly Readonly<Record<string, string>>[];
}

/** A metric that is computed when it is read. */
export interface ScrapedMetric extends MetricDescription {
  type: 'counter' | 'gauge';
  /** What several series become that share their labels; by default their sum. */
  combine?: 'minimum';
}

const seconds = (help: string): MetricDescription => ({ type: 'histogram', help });

const port = { labels: ['protocol', 'port'], openLabels: ['port'] } as const;

const host = { labels: ['host', 'service'], openLabels: ['host', 'service'] } as const;

/** None is below 10 ms: that is one tick of the slowest kernel timers. */
export const responseBuckets_s: readonly number[] = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

const containerActions = ['start', 'changes', 'commit', 'create', 'delete'];

/**
 * What is counted where it happens, by part of the program. To add a metric, describe it here. Names, labels and buckets of `swarm_*` and
 * `engine_*` are Docker's, so that dashboards for Docker show them.
 */
export const eventMetrics = {
  raft: {
    prefix: 'swarm_raft_',
    metrics: {
      transaction_latency_seconds: seconds('Raft transaction latency.'),
      snapshot_latency_seconds: seconds('Raft snapshot create latency.'),
    },
  },
  store: {
    prefix: 'swarm_store_',
    metrics: {
      write_tx_latency_seconds: seconds('Raft store write tx latency.'),
      read_tx_latency_seconds: seconds('Raft store read tx latency.'),
      memory_store_lock_duration_seconds: seconds('Duration for which the raft memory store lock was held.'),
    },
  },
  dispatcher: {
    prefix: 'swarm_dispatcher_',
    metrics: {
      scheduling_delay_seconds: seconds('Scheduling delay is the time a task takes to go from NEW to RUNNING state.'),
    },
  },
  engine: {
    prefix: 'engine_daemon_',
    metrics: {
      container_actions_seconds: {
        type: 'histogram',
        help: 'The number of seconds it takes to process each container action',
        labels: ['action'],
        initial: containerActions.map((action) => ({ action })),
      },
      image_actions_seconds: {
        type: 'histogram',
        help: 'The number of seconds it takes to process each image action',
        labels: ['action'],
      },
    },
  },
  service: {
    prefix: 'shoal_service_',
    metrics: {
      moves_total: {
        type: 'counter',
        help: 'Tasks that were chosen to move to a node with fewer, counted by the leader',
        labels: ['service'],
        openLabels: ['service'],
      },
      preemptions_total: {
        type: 'counter',
        help: 'Tasks that had to make room for one with a higher priority, counted by the leader',
        labels: ['service'],
        openLabels: ['service'],
      },
      restarts_total: {
        type: 'counter',
        help: 'Tasks that replaced one that had ended by itself, counted by the leader',
        labels: ['service'],
        openLabels: ['service'],
      },
    },
  },
  peers: {
    prefix: 'shoal_peers_',
    metrics: {
      unreachable: { type: 'gauge', help: 'Nodes that this one cannot reach, and whose tasks it avoids' },
      checks_total: { type: 'counter', help: 'Checks by this node of whether it reaches another' },
    },
  },
  port: {
    prefix: 'shoal_port_',
    metrics: {
      connections_total: {
        type: 'counter',
        help: 'Connections (UDP: flows) of clients to a published port of this node, by the kernel and by the daemon',
        ...port,
      },
      errors_total: {
        type: 'counter',
        help: 'Clients refused for want of a task or a free connection, and connections that a task refused',
        ...port,
      },
      requests_total: {
        type: 'counter',
        help: 'HTTP/1 requests to a published TCP port of this node; a connection of another protocol, or with TLS, is one request',
        ...port,
      },
      responses_total: {
        type: 'counter',
        help: 'HTTP/1 responses, by the class of their status: 2xx to 5xx',
        ...port,
        labels: [...port.labels, 'code'],
      },
      response_seconds: {
        type: 'histogram',
        help: 'Time from the first byte of a request to the first byte of its response; a sample on busy ports',
        buckets: responseBuckets_s,
        ...port,
      },
      connect_seconds_total: {
        type: 'counter',
        help: 'Time until tasks accepted the connections that the daemon forwarded',
        ...port,
      },
      accepted_total: {
        type: 'counter',
        help: 'Connections that the daemon forwarded and a task accepted: what connect_seconds_total is the time of',
        ...port,
      },
      open_connections: { type: 'gauge', help: 'Connections (UDP: flows) that the daemon forwards now', ...port },
    },
  },
  http: {
    prefix: 'shoal_http_',
    metrics: {
      responses_total: {
        type: 'counter',
        help: "Responses of this node's proxy, by the host as its route names it and the class of their status: 1xx to 5xx. Without a route, host and service are empty",
        ...host,
        labels: [...host.labels, 'code'],
      },
      response_seconds_total: {
        type: 'counter',
        help: 'Time from a request to the head of its response, summed over the responses in responses_total',
        ...host,
      },
    },
  },
} as const satisfies Record<string, { prefix: string; metrics: Record<string, MetricDescription> }>;

export type MetricPart = keyof typeof eventMetrics;
export type MetricName<P extends MetricPart> = keyof (typeof eventMetrics)[P]['metrics'] & string;
