import { isAutoscaled, scaleLabelNames } from '../service/autoscaling.js';
import { canaryPolicyOf } from '../service/canary-policy.js';
import { ingressPortKeys } from '../service/published-ports.js';
import { stackOf } from '../service/stack-label.js';
import type { Cluster, Service } from '../types.js';
import { hostMountsOf } from '../volume/host-mounts.js';

/** Something that a node may be unable to do. `node inspect`, `shoal status` and docs/reference/limitations.md follow from these rows. */
export interface LimitationRow {
  /** What does not work. It follows the node's name, and has no full stop. */
  effect: string;
  /** Whole sentences. */
  fix: string;
  /** The next step of the fix, for one affected service. */
  command?(serviceName: string, cluster: Cluster | undefined): string;
  /** Whether the service relies on it; left out: it is always a problem. `subjects`: what the node has named with its reason, such as ports or IDs of networks. */
  affects?(service: Service, subjects: readonly string[]): boolean;
  /** It concerns only services with a task on that node. */
  isLocal?: true;
  /** The node tries again by itself, and reports only a failure that lasts. */
  isRetried?: true;
}

const never = () => false;
const publishesPorts = (service: Service) => ingressPortKeys(service).length > 0;
const networksOf = ({ Spec }: Service) => (Spec?.TaskTemplate?.Networks ?? []).map(({ Target }) => Target);
const usesMesh = (service: Service) => publishesPorts(service) || networksOf(service).some((id) => id !== 'host');
const isNamedService: LimitationRow['affects'] = ({ ID }, ids) => ids.includes(ID);
const usesNamedNetwork = (service: Service, ids: readonly string[]) =>
  networksOf(service).some((id) => ids.includes(id));
const mountsVolumes = ({ Spec }: Service) =>
  Spec?.TaskTemplate?.ContainerSpec?.Mounts.some(({ Type }) => Type === 'volume') ?? false;
const hasLease = ({ Spec }: Service) => Spec?.TaskTemplate?.LeaseMilliseconds !== undefined;

function usesFiles({ Spec }: Service): boolean {
  const { Secrets = [], Configs = [] } = Spec?.TaskTemplate?.ContainerSpec ?? {};
  return Secrets.length + Configs.length > 0;
}

function setsNamedLimit({ Spec }: Service, resources: readonly string[]): boolean {
  const { MemoryBytes: memory, NanoCPUs: cpu, Pids: pids } = Spec?.TaskTemplate?.Resources?.Limits ?? {};
  return Object.entries({ memory, cpu, pids }).some(
    ([resource, limit = 0]) => limit > 0 && resources.includes(resource),
  );
}

const isBalanced = (service: Service) => publishesPorts(service) || (service.Endpoint?.VirtualIPs.length ?? 0) > 0;
const hasCanaries = ({ Spec }: Service) => canaryPolicyOf(Spec) !== undefined;
const upgradeKernel = 'Upgrade to Linux 6.1 and nft 1.0.6 or newer, and restart the daemon.';

const rows = {
  // Kernel capabilities
  'user-space-balancing': {
    effect: 'balances published ports in user space, which is slower, hides client addresses and stops with the daemon',
    fix: 'Run the daemon as root with conntrack, iproute2 and nft 1.0.6 or newer, and restart it. To keep user-space load balancing, start it with --data-plane user-space.',
    affects: publishesPorts,
  },
  'keep-alive-draining': {
    effect: 'cannot close keep-alive connections to tasks that stop, so updates may lose requests',
    fix: upgradeKernel,
    affects: isBalanced,
  },
  'request-counting': {
    effect: 'cannot count HTTP requests in the kernel, which canaries and autoscaling by requests need',
    fix: upgradeKernel,
    affects: (service) =>
      isBalanced(service) && (hasCanaries(service) || scaleLabelNames.requests in (service.Spec?.Labels ?? {})),
  },
  'request-metrics': {
    effect: 'has no request and latency metrics for published ports',
    fix: upgradeKernel,
    affects: publishesPorts,
  },
  'half-closed-timeouts': {
    effect: 'drops half-closed TCP connections after a minute or two of inactivity',
    fix: 'Use a kernel with CONFIG_NF_CONNTRACK_TIMEOUT and nft 1.0.6 or newer, and restart the daemon.',
    affects: isBalanced,
  },
  'ended-connections-kept': {
    effect: 'can lose a new connection when a task stops',
    fix: 'Use the latest release of Node.js 26, and restart the daemon.',
    affects: isBalanced,
  },
  'no-ipsec': {
    effect: 'gets no tasks on encrypted networks',
    fix: 'Run the daemon as root on a kernel with IPsec ESP and AES-GCM, and restart it.',
    affects: never, // a task that finds no node says so itself
  },
  'ipsec-unverified': {
    effect: 'gets no tasks on encrypted networks, because its IPsec probe did not finish when it started',
    fix: 'Check that "ip xfrm state count" responds on the node, and restart the daemon.',
  },
  'kernel-unverified': {
    effect: 'relies on kernel capabilities that it could not verify when it started',
    fix: 'A probe that timed out is repeated. If the reason is another error, restart the daemon.',
    affects: isBalanced,
  },
  'request-rules-failed': {
    effect: 'cannot load the rules that count traffic for canaries, autoscaling and metrics',
    fix: 'Check that "nft list ruleset" works on the node. The node keeps trying.',
    affects: (service) => hasCanaries(service) || isAutoscaled(service.Spec?.Labels ?? {}),
    isRetried: true,
  },
  'connections-unlisted': {
    effect: 'could not list its connections, so it may stop tasks that still have clients',
    fix: 'Check that "conntrack -L" works on the node. The node tries again whenever a task stops.',
    affects: isBalanced,
    isRetried: true,
  },

  // Load balancing
  'tunnel-unavailable': {
    effect:
      'has no VXLAN tunnel, so its tasks are open to anyone at ports from 32768 up, and traffic to and from other nodes needs those ports',
    fix: "Run the daemon as root, with nftables, iproute2 and an IPv4 advertise address. Until then, allow TCP and UDP 32768-65535 only between nodes in your provider's firewall.",
    affects: publishesPorts,
  },
  // Only nodes of the previous release report it, during an upgrade.
  'task-ports-exposed': {
    effect:
      'has tasks that anyone can reach at a port from 32768 up, bypassing firewall rules for their published ports',
    fix: 'Upgrade Shoal on the node. It then closes these ports, and restarts no task.',
    affects: isNamedService,
    isLocal: true,
  },
  'published-port-unavailable': {
    effect: 'cannot listen on a published port',
    fix: 'If another program uses the port, stop it or publish another port: "ss -tulpn" shows the program. If the open file limit is too low, raise LimitNOFILE and restart the daemon.',
    affects: isNamedService,
  },
  'peers-unreachable': {
    effect: 'cannot reach the tasks of some other nodes',
    fix: 'Allow the data path port (4789/udp by default) between all nodes, also in the firewall of your provider. If it is open, check that no firewall rule or reverse path filter (rp_filter) drops TCP on the interface shv0.',
    isRetried: true,
  },
  'network-rules-failed': {
    effect: 'cannot set up its VXLAN tunnel or nftables rules, so other nodes may not reach its tasks',
    fix: 'Run "shoal network verify" on the node to see what differs. The node keeps trying.',
    isRetried: true,
  },
  'flush-isolation-unavailable': {
    effect: 'does not isolate tasks and networks while a firewall reload has removed its nftables rules',
    fix: 'Use a kernel with CONFIG_XFRM_USER, and check that "ip xfrm policy" works on the node.',
    affects: usesMesh,
    isLocal: true,
    isRetried: true,
  },
  'routes-outdated': {
    effect: 'cannot update its load balancer, and may send traffic to tasks that have stopped',
    fix: 'Run "shoal network verify" on the node to see what differs. The node keeps trying.',
    affects: publishesPorts,
    isRetried: true,
  },

  // HTTP routes
  'http-route-refused': {
    effect: 'responds with 503 on some HTTP routes',
    fix: 'Upgrade the node to the version of the managers, or simplify the rules of those routes.',
    affects: ({ ID }, ids) => ids.includes(ID),
  },
  'http-certificate-unusable': {
    effect: 'cannot load a TLS certificate, so HTTPS fails for its name',
    fix: 'Replace the certificate with one that has a common key type, such as ECDSA P-256 or RSA 2048.',
  },
  'basic-auth-failing': {
    effect: 'cannot verify credentials, so routes with basic authentication reject new logins',
    fix: 'Check that the node has free memory, and can start another thread. It tries again at the next login.',
  },
  'http-upstream-unreachable': {
    effect: 'cannot connect to an external server that an HTTP route points to',
    fix: 'Run "shoal route ls" to see the server and the error. The node tries again with the next request.',
    affects: never, // the route says so itself
  },
  'http-proxy-unreachable': {
    effect: 'cannot forward HTTP requests to a proxy node',
    fix: 'Allow connections from this node to ports 80 and 443 of the proxy nodes.',
    isRetried: true,
  },

  // Firewalls
  'docker-user-bypassed': {
    effect: 'serves clients that a firewall rule in DOCKER-USER would refuse under Docker Swarm',
    fix: 'Apply the fix given in the cause, and add any new rule to your saved firewall configuration.',
    affects: ({ ID, Spec }, owners) =>
      owners.includes(ID) ||
      (owners.includes('http') &&
        Object.keys(Spec?.Labels ?? {}).some((key) => /^(?:shoal|traefik)\.http\b/.test(key))),
  },
  'firewall-blocks-cluster': {
    effect: 'has a firewall rule that drops cluster traffic',
    fix: 'Change the rule on the node, and save your firewall configuration.',
  },
  'engine-firewall': {
    effect: "may lose container traffic to Docker Engine's firewall rules",
    fix: 'On the node, apply the fix given in the cause. Restarting the engine restarts its containers.',
  },
  'firewall-unreadable': {
    effect: 'cannot list its firewall rules, so blocked and exposed ports go unnoticed',
    fix: 'Check that "iptables -S" and "nft list tables" work on the node.',
    isRetried: true,
  },

  // Overlay networks
  'dns-unavailable': {
    effect: 'cannot resolve service names on an overlay network',
    fix: 'Stop the program that uses port 297 on the node: "ss -tulpn" shows it.',
    affects: usesNamedNetwork,
    isLocal: true,
    isRetried: true,
  },
  'hosts-file-unwritable': {
    effect: 'could not update the hostnames of HTTP routes in a task without an overlay network',
    fix: 'If the daemon runs in a container, mount /var/lib/docker/containers into it at the same path.',
    affects: never,
  },
  'resolv-conf-unwritable': {
    effect: 'could not make service names resolve in a container that was connected to an overlay network later',
    fix: 'If the daemon runs in a container, mount /var/lib/docker/containers into it at the same path.',
    affects: never,
  },
  'subnet-overlap': {
    effect: 'has a route that overlaps an overlay network, so some addresses are unreachable',
    fix: 'Remove the route, or move the services to a network with another --subnet.',
    affects: usesNamedNetwork,
    isLocal: true,
  },
  'host-routes-unknown': {
    effect: 'cannot list its routes, so overlay networks may overlap them',
    fix: 'Check that "ip route show table all" works on the node.',
    affects: (service) => networksOf(service).some((id) => id !== 'host'),
    isLocal: true,
    isRetried: true,
  },
  'encryption-failed': {
    effect: 'cannot configure IPsec, so encrypted networks may not reach other nodes',
    fix: 'Run "shoal network verify" on the node to see what differs. The node keeps trying.',
    affects: usesNamedNetwork,
    isLocal: true,
    isRetried: true,
  },

  // Tasks and volumes
  'container-cleanup': {
    effect: 'cannot stop or remove the container of a previous task',
    fix: "Look for the cause in the log of the node's Docker Engine. The node keeps trying.",
  },
  'second-writer': {
    effect: "runs a task's predecessor, such as a container of Docker Compose, on the same mounts as the task",
    fix: 'Run "shoal status". If the mounts have data, it shows the command that ends the container.',
    affects: never, // it is a problem of its own
  },
  'images-unflushed': {
    effect: 'cannot make sure that new images survive a power failure',
    fix: 'Check that its disks are writable and not full, and that the program sync is installed. The node keeps trying.',
    isRetried: true,
  },
  'images-unverified': {
    effect: 'uses an image that a power failure may have damaged, and cannot verify it',
    fix: "Free enough space for a copy of the image on the engine's disk, and restart the daemon. Or deploy another image, and remove this one.",
  },
  'limits-not-enforced': {
    effect: 'does not enforce some resource limits',
    fix: 'Enable the cgroup controller and reboot. For memory, add cgroup_enable=memory to the kernel command line.',
    affects: setsNamedLimit,
    isLocal: true,
  },
  'no-tmpfs': {
    effect: 'rejects tasks with secrets, configs or shoal.at-most-one',
    fix: 'Mount a tmpfs at /run, and restart the daemon.',
    affects: (service) => usesFiles(service) || hasLease(service),
  },
  'lease-watchdog-down': {
    effect: 'would not stop tasks with shoal.at-most-one if its daemon hung',
    fix: 'Check that the node has free memory, and that /run is not full. The node keeps trying.',
    affects: hasLease,
    isLocal: true,
    isRetried: true,
  },
  'volumes-unlisted': {
    effect: 'cannot list its volumes, so managers do not notice new or lost ones',
    fix: 'Check that "docker volume ls" works on the node. A volume plugin that hangs can block it.',
    affects: mountsVolumes,
    isLocal: true,
    isRetried: true,
  },
  'project-file-conflict': {
    effect: 'has kept project files that an application has changed, in place of the deployed versions',
    fix: "Copy the application's version into the project, deploy it unchanged, and only then edit it. To discard that version instead, delete the file on the node, and restart the service.",
    affects: isNamedService,
  },
  'uploads-missing': {
    effect: 'lacks uploaded project files, so it can neither send them to nodes nor back them up',
    fix: 'Check that its disk has free space, and that the other managers run. If no manager has the files, deploy the stack again.',
    affects: (service, stacks) => stacks.includes(stackOf(service)),
    isRetried: true,
  },
  'host-paths-uninspected': {
    effect:
      'cannot inspect the sources of bind mounts, so a new service can start elsewhere without data that this node has',
    fix: 'Check that the engine can start containers, and that its disk has free space.',
    affects: ({ Spec }) => hostMountsOf(Spec?.TaskTemplate).length > 0,
    isRetried: true,
  },
  'data-disk-low': {
    effect: 'has a nearly full disk that holds volumes or bind mounts',
    fix: 'Enlarge the disk, or free space on it.',
    affects: isNamedService,
  },
  'too-many-volumes': {
    effect: 'reports only some of its volumes',
    fix: 'Remove the volumes on the node that you no longer need.',
    affects: mountsVolumes,
    isLocal: true,
  },

  // The daemon
  'certificate-or-role-stuck': {
    effect: 'cannot renew its certificate, or cannot change its role',
    fix: 'Check that the node and all managers can reach each other on the cluster port, and that any external CA works.',
    isRetried: true,
  },
  'api-certificate-ends': {
    effect: 'serves its API or dashboard with a certificate that expires soon or has expired',
    fix: 'Replace the file, and restart the daemon.',
  },
  'listen-address-lost': {
    effect: 'has lost the address of its cluster port, so no other node can join',
    fix: 'Restart the daemon with --listen-addr set to an address that the machine has, or restore the former address. If the flag already has that value, first start the daemon once without it.',
  },
  'dashboard-certificate-missing': {
    effect: 'cannot get a certificate for its dashboard',
    fix: 'Start its daemon with --tlscert and --tlskey.',
    isRetried: true,
  },
  'ports-not-observed': {
    effect: 'cannot detect whether tasks are listening, so they get traffic and count as updated as soon as they run',
    fix: 'If the daemon runs in a container, start the container with --pid host. Otherwise give the service a health check and the label shoal.listen=off.',
    affects: isNamedService,
    isRetried: true,
  },
  'logs-not-rotated': {
    effect: "could not read the engine's log settings, so the logs of some tasks may grow without limit",
    fix: 'Fix the error that the engine reported, then replace the tasks.',
    command: (name) => `shoal service restart ${name}`,
    affects: isNamedService,
  },
  'logs-not-archived': {
    effect: 'could not store or read some logs of ended tasks or HTTP requests',
    fix: "Free space on the disk of the daemon's state directory, or fix the reported error.",
    affects: (_service, causes) => !causes.includes('disk-low'), // which is a problem of its own
  },
  'disk-not-monitored': {
    effect: 'notices a full engine disk only when a task fails',
    fix: "If the daemon runs in a container, mount the engine's data directory into it at the same path.",
    affects: never,
  },
  'manager-overloaded': {
    effect: 'is an overloaded manager, so node failures take longer to detect',
    fix: 'Give the manager more CPU time, or move other work off its machine.',
    isRetried: true,
  },
  'normal-priority': {
    effect: 'runs its daemon at normal CPU priority, so busy containers can delay it',
    fix: 'Run the daemon with the capability CAP_SYS_NICE.',
    affects: never,
  },
  'secrets-in-core-dumps': {
    effect: 'would write keys and secrets into a core dump of its daemon',
    fix: 'Let the daemon write to /proc/self/coredump_filter, and restart it.',
    affects: usesFiles,
    isLocal: true,
  },
} satisfies Record<string, LimitationRow>;

export type LimitationCode = keyof typeof rows;
export const limitationTable: ReadonlyMap<string, LimitationRow> = new Map(Object.entries(rows));

/** A node with a newer version may report a code that this one does not know. */
export function limitationRow(code: string): LimitationRow {
  const fix = 'Upgrade Shoal to the version of the node to see the fix.';
  return limitationTable.get(code) ?? { effect: `has the limitation ${code}`, fix };
}
