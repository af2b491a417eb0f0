/**
 * The codes of reasons, each with the names of its facts. docs/reference/reasons.md is generated from the comments. Codes and facts are part of the
 * API: a released one keeps its meaning. A fact names nothing of another stack that the sentence beside it does not.
 *
 * A feature adds codes in its folder: `declare module '../../model/reasons/codes.js' { interface ReasonFacts { … } }`.
 */
export interface ReasonFacts {
  // Pending tasks: what nodes lack

  /** The cluster has no node to try. */
  'no-node': never;
  /** The nodes are down, drained or paused. */
  'node-unavailable': never;
  /** The disks of their engines are full, or nearly. */
  'disk-space': never;
  /** They have less left than the task reserves. */
  resources: 'nanoCPUs' | 'memoryBytes';
  /** They need this version of Shoal. */
  'shoal-version': 'version';
  /** They need this version of the engine. */
  'engine-version': 'version';
  /** They do not allow these privileged options. */
  privileges: 'options';
  /** They have no GPU. */
  gpu: never;
  /** They lack one of these plugins. */
  plugin: 'plugins';
  /** Their kernels cannot encrypt networks. */
  encryption: never;
  /** This is the first constraint that they do not satisfy. */
  constraint: 'constraint';
  /** They have none of these platforms. */
  platform: 'platforms';
  /** One of these ports is in use there. */
  'host-port': 'ports';
  /** They have as many replicas as one node may. */
  'max-replicas': 'limit';
  /** Most nodes went silent at once, so their tasks are replaced gradually: the last at `until`. */
  'mass-silence': 'since' | 'until';
  /** It waits for that task to end: one of the two is a one-off task that needs the service's volumes or lease for itself. */
  'exclusive-run': 'task';

  // Pending tasks: volumes
  /** Its service has the label `shoal.recovery.hold`. */
  'recovery-hold': never;

  /** The nodes have the task's data, and cannot take it. Further reasons say why. */
  'volume-node': 'volumes';
  /** No node has all volumes: one reason for each, with the nodes that have it. */
  'volumes-apart': 'volume';
  /** It has disappeared from the nodes. Also of a rejected task. */
  'volume-missing': 'volume';
  /** It is external, and the nodes do not have it. */
  'volume-external': 'volume';
  /** It mounts other storage on some nodes, but not on these. */
  'volume-unshared': 'volume';
  /** It mounts other storage, and the nodes are too old to report theirs. */
  'volume-unreported': 'volume';
  /** It has other options there than the service asks for. */
  'volume-different': 'volume';
  /** The volume of this name on these nodes is moving, or is what a move has left behind. */
  'volume-moving': 'volume';
  /** The managers were restored from a backup, and these nodes have not reported yet whether they have newer data of the volume. */
  'volume-unconfirmed': 'volume';

  // Pending tasks: other services, and addresses

  /** The service is not yet `started`, `healthy`, `completed` or `updated`. */
  dependency: 'service' | 'condition';
  /** There is no such service yet. */
  'dependency-missing': 'service' | 'condition';
  /** The task shares the namespaces of this service, which does not run where it could. */
  namespaces: 'service';
  /** Not all managers are upgraded. */
  'managers-outdated': never;
  /** The task before it made room for one with a higher priority. */
  preempted: never;
  /** The network is gone. Networks are given by their ids. */
  'network-missing': 'network';
  /** One of these fixed addresses is taken, or not of the network. */
  'address-in-use': 'network' | 'addresses';
  /** The network has no address left. */
  'addresses-exhausted': 'network';

  // Tasks on a node

  /** The image is on its way. */
  'image-awaited': 'image';
  /** The node cannot get the image. */
  'image-unavailable': 'image';
  /** The node's image has damaged files, and could not be replaced. */
  'image-damaged': 'image';
  /** The engine cannot inspect the container. */
  'container-damaged': never;
  /** The step `create`, `start`, `post-start`, `inspect`, `stop` or `remove` keeps failing, and the node retries it. */
  'step-retried': 'step';
  /** The node cannot check that the task's volumes have data. The task waits. */
  'volume-unchecked': never;
  /** The task starts once this container has stopped. */
  'volume-in-use': 'volume' | 'container';
  /** These volumes are empty, although a backup or copy has data. The task waits on their node. */
  'volume-empty': 'volumes';
  /** Something else on the node has the port. */
  'port-in-use': 'port';
  /** The node has no ports for it, or cannot lead them to it. */
  'ports-unavailable': never;
  /** The container could not be created, for another reason. */
  'create-failed': never;
  /** It could not be started, for another reason. */
  'start-failed': never;
  /** After another reason: the engine had no space left for it. */
  'no-space': never;
  /** It runs, but does not listen on these TCP ports. The sockets are what it listens on instead. */
  'not-listening': 'ports' | 'sockets';
  /** The node's HTTP check has failed, or has not passed yet. */
  'http-check-failed': 'port' | 'result';
  /** After another reason: the kernel has killed one of its processes for lack of memory. */
  'out-of-memory': never;
  /** After another reason: the node cannot execute its image, which is for this platform. */
  'wrong-platform': 'platform';
  /** After another reason: its command, or the interpreter of that, does not exist. */
  'command-missing': never;
  /** After another reason: its command cannot be executed. */
  'command-not-executable': never;
  /** After another reason: the image does not have its user or group. */
  'user-missing': never;
  /** After another reason: the source of a bind mount does not exist on the node. */
  'bind-source-missing': never;
  /** After another reason: the engine could not mount a volume, file or directory. */
  'mount-failed': never;
  /** A post-start hook has failed. */
  'hook-failed': never;
  /** Its health check has failed. */
  unhealthy: never;
  /** Its program has ended with an error. */
  exited: 'exitCode';
  /** Another process has stopped, removed or replaced the container. */
  'outside-change': never;
  /** No failure of the task. The cause is `engine`, `removal`, `socket`, `address`, `lease`, `namespace`, `start` or `stop`. */
  interrupted: 'cause';
  /** Its node has restarted the task while it had no manager. It gets no traffic until it is healthy again. */
  restarting: never;
  /** Its node was removed from the cluster. */
  'node-removed': never;
  /** Its node is down, and no other task takes its place. It goes on if it still runs when the node is back. */
  'node-awaited': never;
  /** It goes to these nodes with its volumes. The message of its status has the progress. */
  'task-moves': 'move' | 'volumes';

  // Updates and canaries

  /** This task has failed or ended early; its own reasons follow. Also of a run. */
  'task-failed': 'task';
  /** This task lost its node before it ran, and the restart condition is `none`. */
  'task-lost': 'task';
  /** A user has paused it. */
  'by-user': never;
  /** The nodes run different images of this name. */
  'mixed-images': 'image';
  /** Tasks stop before their successors start, although the order is start-first. */
  'stop-first': never;
  /** The canaries have failed. Further reasons say how. */
  'canaries-failed': never;
  /** More of their requests fail than of the other tasks. */
  'canary-requests-failed': never;
  /** They have had fewer requests than this. */
  'canary-requests-awaited': 'requests';
  /** The other tasks have had many requests, and they none. */
  'canaries-bypassed': never;
  /** They have passed, and wait for a user. */
  'promotion-awaited': never;
  /** Nodes do not report their figures. Also of autoscaling. */
  unmeasured: never;
  /** The traffic passes nodes that count only connections, not HTTP requests. Also of autoscaling. */
  'requests-uncounted': never;

  // Nodes that are down

  /** Its heartbeats are missing. */
  'node-silent': never;
  /** Its engine does not work. */
  'engine-failed': never;
  /** Beside `engine-failed`: its machine is shutting down, and waits for its tasks to be stopped. */
  'machine-shutdown': never;

  // Nodes that are ready

  /** It has come back so many times in a row. Until then it gets only tasks that no other node can take. */
  'node-flaps': 'returns' | 'until';

  // Nodes that are ready

  /** It gets no new tasks: the disk of its engine lacks `space` or `inodes`, is `read-only`, or `writes` have failed. */
  'disk-low': 'directory' | 'lacks';
  /** The same of its state directory. It still gets tasks. */
  'state-disk-low': 'directory' | 'lacks';

  // Refused requests

  /** The field at this path has a wrong value. The problem is for users. */
  'invalid-field': 'field' | 'problem';
}

export type ReasonCode = keyof ReasonFacts;
