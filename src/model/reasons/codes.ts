/**
 * The codes of reasons, each with the names of its facts. docs/reference/reasons.md is generated from the comments. Codes and facts are part of the
 * API: a released one keeps its meaning. A fact names nothing of another stack that the sentence beside it does not.
 *
 * A feature adds codes in its folder: `declare module '../../model/reasons/codes.js' { interface ReasonFacts { … } }`.
 */
export interface ReasonFacts {
  // Pending tasks: no suitable node

  /** The cluster has no nodes to schedule the task on. */
  'no-node': never;
  /** The nodes are down, drained or paused. */
  'node-unavailable': never;
  /** The Docker Engine disks of the nodes are full or nearly full. */
  'disk-space': never;
  /** The nodes have fewer unreserved resources than the task reserves. */
  resources: 'nanoCPUs' | 'memoryBytes';
  /** The nodes need at least this version of Shoal. */
  'shoal-version': 'version';
  /** The nodes need at least this version of Docker Engine. */
  'engine-version': 'version';
  /** The nodes do not allow these privileged options. */
  privileges: 'options';
  /** The nodes have no GPU. */
  gpu: never;
  /** The nodes are missing one of these plugins. */
  plugin: 'plugins';
  /** The kernels of the nodes do not support encrypted networks. */
  encryption: never;
  /** The nodes do not satisfy this placement constraint. Only the first constraint that a node fails is reported. */
  constraint: 'constraint';
  /** The nodes match none of these platforms. */
  platform: 'platforms';
  /** One of these host ports is in use on the nodes. */
  'host-port': 'ports';
  /** The nodes already run the maximum number of replicas per node. */
  'max-replicas': 'limit';
  /** Most nodes became unreachable at the same time, so their tasks are replaced gradually. The last task is replaced at `until`. */
  'mass-silence': 'since' | 'until';
  /** The task is waiting for `task` to exit. One of the two is a one-off task that needs exclusive use of the service's volumes or lease. */
  'exclusive-run': 'task';

  // Pending tasks: volumes

  /** The service has the label `shoal.recovery.hold`. */
  'recovery-hold': never;
  /** The nodes that have the task's data cannot run the task. The reasons that follow explain why. */
  'volume-node': 'volumes';
  /** No single node has all of the task's volumes. Each volume has its own reason, which lists the nodes that have it. */
  'volumes-apart': 'volume';
  /** The volume has disappeared from the nodes. Also reported for rejected tasks. */
  'volume-missing': 'volume';
  /** The node cannot fetch or install the project files that the task mounts. It tries again. */
  'project-files-unavailable': never;
  /** Nodes have not reported yet what they have at the sources of the task's bind mounts, or which volumes they have. */
  'host-paths-awaited': never;
  /** The nodes lack the file, data or shared file system that a node has had at the source of a bind mount. */
  'host-path-missing': 'path';
  /** The nodes have different data at the source of a bind mount, and no task has used it yet. */
  'host-path-ambiguous': 'path';
  /** The volume is external and does not exist on the nodes. */
  'volume-external': 'volume';
  /** The volume mounts external storage, such as NFS, on some nodes but not on these nodes. */
  'volume-unshared': 'volume';
  /** The volume on the nodes has different options than the service specifies. */
  'volume-different': 'volume';
  /** The volume on these nodes is being moved, or is an old copy that a move left behind. */
  'volume-moving': 'volume';
  /** The managers were restored from a backup, and these nodes have not reported yet whether they have newer data of the volume. */
  'volume-unconfirmed': 'volume';

  // Pending tasks: dependencies and networks

  /** The service that the task depends on is not yet `started`, `healthy`, `completed` or `updated`. */
  dependency: 'service' | 'condition';
  /** The service that the task depends on does not exist yet. */
  'dependency-missing': 'service' | 'condition';
  /** The task shares the namespaces of this service, which is not running on any eligible node. */
  namespaces: 'service';
  /** The previous task was preempted by a task with a higher priority. */
  preempted: never;
  /** The network no longer exists. In all reasons, `network` is a network ID. */
  'network-missing': 'network';
  /** One of these static IP addresses is in use or outside the network's subnets. */
  'address-in-use': 'network' | 'addresses';
  /** The network has no free IP addresses. */
  'addresses-exhausted': 'network';

  // Tasks that may not start yet (desired state `ready`)

  /** The restart delay lasts until this time. */
  'restart-delay': 'until';
  /** The task takes over the resources of tasks with a lower priority, which have not stopped yet. */
  'preemption-awaited': never;
  /** The previous task keeps running until this one has a node, its image and its container. */
  'preparation-awaited': never;
  /** The previous task is the last one that a proxy would find. It keeps running until another replica runs. */
  'replica-awaited': never;
  /** The task starts once a takeover has stopped the containers of this Compose project. */
  'takeover-awaited': 'project';
  /** The previous task has only just started, and serves the clients that were held for it until this time. */
  'held-clients': 'until';
  /** This earlier task of the same replica has not stopped yet. */
  'stop-awaited': 'task';
  /** The node of an earlier task is back, and that task is kept if it is still running. */
  'adoption-awaited': never;
  /** The task's volumes are being moved, promoted or restored. */
  'volume-change-awaited': never;
  /** The one-off task starts when its client has attached. */
  'client-awaited': never;

  // Tasks on a node

  /** The node is waiting for the image. */
  'image-awaited': 'image';
  /** The node cannot get the image. */
  'image-unavailable': 'image';
  /** The node's image has damaged files, and could not be replaced. */
  'image-damaged': 'image';
  /** The engine cannot inspect the container. */
  'container-damaged': never;
  /** The step `create`, `start`, `post-start`, `inspect`, `stop` or `remove` keeps failing, and the node retries it. */
  'step-retried': 'step';
  /** The task is waiting because the node cannot check whether its volumes contain data. */
  'volume-unchecked': never;
  /** Another container is using the volume. The task starts when that container has stopped. */
  'volume-in-use': 'volume' | 'container';
  /** Shoal does not manage that container. It belongs to this Compose project or Docker Swarm service, or to neither if both are empty. */
  'unmanaged-predecessor': 'project' | 'service';
  /** These volumes are empty, although a backup or copy has data. The task waits on their node. */
  'volume-empty': 'volumes';
  /** Another program or container on the node is using the port. */
  'port-in-use': 'port';
  /** The node cannot allocate ports for the task, or cannot forward them to it. */
  'ports-unavailable': never;
  /** The container could not be created, and no more specific main reason applies. */
  'create-failed': never;
  /** The container could not be started, and no more specific main reason applies. */
  'start-failed': never;
  /** Secondary reason: the engine ran out of disk space. */
  'no-space': never;
  /** The task is running but not listening on these TCP ports. `sockets` lists what it listens on instead. */
  'not-listening': 'ports' | 'sockets';
  /** The HTTP health check that the node runs has failed, or has not passed yet. */
  'http-check-failed': 'port' | 'result';
  /** The task has not passed the request with which its node tests a route. `former` is the result of the previous version. */
  'probe-failed': 'url' | 'result' | 'former';
  /** Secondary reason: the kernel killed a process in the container because it ran out of memory (OOM). */
  'out-of-memory': never;
  /** Secondary reason: the image was built for this platform, which the node cannot run. */
  'wrong-platform': 'platform';
  /** Secondary reason: the command or its interpreter does not exist. */
  'command-missing': never;
  /** Secondary reason: the command is not executable. */
  'command-not-executable': never;
  /** Secondary reason: the user or group does not exist in the image. */
  'user-missing': never;
  /** Secondary reason: the source of a bind mount does not exist on the node. */
  'bind-source-missing': never;
  /** Secondary reason: the engine could not mount a volume, file or directory. */
  'mount-failed': never;
  /** The task is starting until all of these have passed: `post-start` (its hooks), `health` (its health check). */
  'checks-awaited': 'checks';
  /** The task is to stop. Its connections are being drained, or its container has not exited yet. */
  'task-stopping': never;
  /** A post-start hook has failed. */
  'hook-failed': never;
  /** The task's health check has failed. */
  unhealthy: never;
  /** The task's process exited with an error. */
  exited: 'exitCode';
  /** Another process has stopped, removed or replaced the container. */
  'outside-change': never;
  /** The task was interrupted, which does not count as a failure. `cause` is `engine`, `removal`, `socket`, `address`, `lease`, `namespace`, `rollback`, `start` or `stop`. */
  interrupted: 'cause';
  /** The node restarted the task while no manager was reachable. The task receives no traffic until it is healthy again. */
  restarting: never;
  /** The task's node was removed from the cluster. */
  'node-removed': never;
  /** The task's node is down, and no other task replaces it. The task is kept if it is still running when the node returns. */
  'node-awaited': never;
  /** The task is moving to these nodes with its volumes. Its status message shows the progress. */
  'task-moves': 'move' | 'volumes';

  // Updates and canaries

  /** This task failed or exited early. The task's own reasons follow. Also reported for runs of scheduled jobs. */
  'task-failed': 'task';
  /** This task lost its node before it ran, and the restart condition is `none`. */
  'task-lost': 'task';
  /** No node can run the tasks of the release. */
  'release-unplaced': never;
  /** The release waited for this job, which has failed. */
  'release-job-failed': 'service';
  /** The release kept failing a clearly larger share of its requests than the release before it. */
  'release-requests-failed': never;
  /** This service of the same release has failed. */
  'same-release': 'service';
  /** The release waits for a run of this job that an earlier one has begun. */
  'earlier-job': 'service';
  /** The failed release was not rolled back, because it has run on the data at this path and may have migrated it. */
  'data-may-be-migrated': 'path';
  /** A user paused the update or rollback. */
  'by-user': never;
  /** The nodes run different images under the same name. */
  'mixed-images': 'image';
  /** Old tasks stop before their replacements start, although the update order is start-first. */
  'stop-first': never;
  /** The canaries have failed. The reasons that follow explain how. */
  'canaries-failed': never;
  /** The canaries have a higher request error rate than the other tasks. */
  'canary-requests-failed': never;
  /** The canaries have not yet received this number of requests. */
  'canary-requests-awaited': 'requests';
  /** The canaries have received no requests, although the other tasks have received many. */
  'canaries-bypassed': never;
  /** The canaries have passed and are waiting for you to promote them. */
  'promotion-awaited': never;
  /** The nodes are not reporting load measurements. Also reported for autoscaling. */
  unmeasured: never;
  /** Traffic passes through nodes that count only connections, not HTTP requests. Also reported for autoscaling. */
  'requests-uncounted': never;

  // Nodes that are down

  /** The managers receive no heartbeats from the node. */
  'node-silent': never;
  /** Docker Engine on the node is not working. */
  'engine-failed': never;
  /** Accompanies `engine-failed`: the machine is shutting down and is waiting for its tasks to stop. */
  'machine-shutdown': never;

  // Nodes that are ready

  /** The node went down and came back `returns` times in a row. Before `until`, it gets only tasks that no other node can run. */
  'node-flaps': 'returns' | 'until';
  /** The node is drained, and other nodes are still making spare copies of these images. */
  'images-leaving': 'images';
  /** The node is drained, and has the only available copy of these images, because no other node can take them. */
  'images-staying': 'images' | 'cause';
  /** The node gets no new tasks because of its Docker Engine disk. `lacks` is `space`, `inodes`, `read-only`, or `writes` if writes have failed. `consumers` says what takes the most space, and is empty until that is measured. */
  'disk-low': 'directory' | 'lacks' | 'consumers';
  /** Like `disk-low`, but for the disk of the state directory. The node still gets new tasks. */
  'state-disk-low': 'directory' | 'lacks';

  // Rejected API requests

  /** The field at this path has an invalid value. `problem` is a human-readable explanation. */
  'invalid-field': 'field' | 'problem';
  /** The change would lose data or its protection. There is one reason for each loss, and `id` accepts it. */
  'data-at-risk': 'id' | 'message' | 'remedy';
}

export type ReasonCode = keyof ReasonFacts;
