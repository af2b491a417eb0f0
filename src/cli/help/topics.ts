/**
 * The headings of a long list in help, most used first, each with its names in the order in which they are shown.
 * `env` also stands for `env-add` and `env-rm`; `http-*` stands for the names with that prefix, unless a more specific entry matches.
 */
export type HelpTopics = Readonly<Record<string, string>>;

/** The commands that `shoal --help` lists. */
export const commandTopics: HelpTopics = {
  'Deploy applications': 'deploy stack git service secret config volume network route certificate trash',
  'Monitor and troubleshoot': 'status ps logs dashboard top events doctor notify',
  'Work with running services': 'exec run cp port-forward',
  'Manage the cluster': 'swarm node upgrade token system',
  'Manage this machine': 'context info version daemon socket completion raft lab',
};

export const serviceTopics: HelpTopics = {
  'Common options':
    'name image replicas mode publish env env-file mount network secret config label force rollback dry-run message detach quiet format',
  Container:
    'args entrypoint user group workdir hostname init tty stop-* post-start pre-stop container-label log-* depends-on',
  'HTTPS routing': 'http-host http-port http-path http-strip-prefix http-* http-rewrite-path',
  'HTTP access control': 'http-passwords http-allow http-forward-auth* http-rate-limit* http-cors-*',
  'Health checks and restarts': 'health-cmd health-http health-* no-healthcheck listen-* restart-*',
  'Resource limits': 'limit-* reserve-* gpus generic-resource shm-size ulimit',
  Placement: 'constraint placement-pref replicas-max-per-node priority',
  'Rolling updates and rollbacks': 'update-* connection-hold rollback-*',
  'Images and automatic image updates': 'with-registry-auth no-resolve-image pull image-*',
  Backups: 'volume-backup*',
  'Volumes and failover':
    'volume-directories volume-copies volume-interval volume-failover volume-max-* at-most-one* volume-* start-empty accept-data-loss volumes-from tmpfs',
  'Jobs and schedules': 'schedule* max-concurrent',
  'Autoscaling and metrics': 'scale-* count-requests',
  'Canary deployments': 'canary-*',
  'Networking and DNS': 'endpoint-mode dns* host domainname mac-address network-mode',
  'Security and devices':
    'read-only cap-* privileged security-opt device device-cgroup-rule docker-socket bind-selinux credential-spec',
  'Namespaces and runtime': 'sysctl pid ipc uts userns cgroupns cgroup-parent runtime isolation annotation storage-opt',
  'CPU, memory and I/O tuning': 'cpu-* cpuset-* memory-* oom-* blkio-* device-*',
};

export const swarmTopics: HelpTopics = {
  'Common options': 'advertise-addr listen-addr availability allow-existing force-new-cluster confirm dry-run',
  Backups: 'backup* volume-backup-*',
  "HTTPS certificates (Let's Encrypt, ACME)": 'acme-email acme-* http-orders-per-token',
  'HTTP proxy': 'http-access-log http-trusted-proxies http-* http-labels http-traefik-*',
  Deployments: 'connection-hold rebalance task-history-limit',
  Volumes: 'volume-* accept-data-loss',
  'Logs and images': 'log-* image-expiry',
  Networking: 'data-path-* default-addr-pool* node-encryption tunnel-subnet',
  Security: 'autolock cert-expiry ca-* external-ca',
  'Node failures': 'dispatcher-heartbeat local-restarts mass-silence-period confirm-outage',
  Raft: 'snapshot-interval max-snapshots',
};

export const daemonTopics: HelpTopics = {
  Node: 'state-dir engine-socket hostname label node-generic-resource allow-privileged',
  Networking: 'advertise-addr listen-addr publish-addr data-plane acme-dns-command',
  'API and dashboard': 'host group dashboard-addr tls*',
  Monitoring: 'log-level metrics-addr event-store',
  'Disk space': 'min-free-disk image-retention',
  'Backups of the cluster state': 'backup-*',
};

const deployTopics: HelpTopics = {
  Images: 'build no-build resolve-image with-registry-auth',
  Confirmations: 'accept-*',
  Progress: 'detach quiet wait-timeout wait-watch',
};

/** The flags of the commands that have more than fit on a screen. */
export const flagTopics: Readonly<Record<string, HelpTopics>> = {
  'shoal daemon': daemonTopics,
  'shoal deploy': {
    'Common options': 'file project-name env-file profile prune run-jobs takeover dry-run message',
    ...deployTopics,
  },
  'shoal lab up': {
    'Common options': 'init name disks',
    Software: 'engine* shared-engine userns installation daemon-flag no-daemon clock',
    Networking: 'nat mtu path-mtu host-address uplink legacy-firewall',
  },
  'shoal network create': {
    'Common options': 'driver attachable internal opt label',
    'IP addresses': 'subnet gateway ip-range aux-address ipv4 ipv6 ipam-*',
    'Special networks': 'ingress scope config-*',
  },
  'shoal service create': serviceTopics,
  'shoal service diff': serviceTopics,
  'shoal service update': serviceTopics,
  'shoal stack deploy': {
    'Common options': 'compose-file env-file profile prune run-jobs takeover dry-run message',
    Git: 'git watch git-* allow-builds',
    ...deployTopics,
  },
  'shoal swarm init': swarmTopics,
  'shoal swarm restore': {
    'Backup source': 'repository snapshot password-file credentials-file passphrase-file volume-backup-*',
    Restore: 'dry-run rehearse node state-only resume force',
    Networking: 'advertise-addr listen-addr data-path-addr',
  },
  'shoal swarm update': swarmTopics,
};
