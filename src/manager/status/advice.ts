import { constrainedValue, parseConstraints, satisfies } from '../../model/node/constraints.js';
import { nodeDisplayName, nodeReference } from '../../model/node/node-names.js';
import type { ReasonCode } from '../../model/reasons/codes.js';
import { type HasReasons, hasReason, nodeIDsOf, reasonCodeOf } from '../../model/reasons/reasons.js';
import type { Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

const volumeAdvice =
  'The volume on the node must match the service\'s definition. Run "shoal volume ls" to list the volumes on each node.';
const versionAdvice = 'The service uses a feature that needs a newer version than the nodes run. Upgrade the nodes.';

/** What helps a task that waits or has failed. */
export const adviceByCode: Readonly<Partial<Record<ReasonCode, string>>> = {
  'node-unavailable': 'Nodes are drained, paused or down. Activate a node, or restart one that is down.',
  'node-awaited':
    'The task is kept if it is still running when the node returns. If the node is permanently lost, remove the node.',
  'mass-silence':
    'Check the network connection of the managers. Nodes that return keep their tasks. "shoal status" shows how to replace the tasks now.',
  'disk-space':
    'Node disks are full, nearly full or read-only. Free disk space (see "shoal system df") or repair the disks. The nodes then accept tasks again automatically.',
  'no-space': 'The node ran out of disk space. Free disk space (see "shoal system df"), or add a node.',
  resources:
    'Each task reserves more CPU or memory than a node has left. Reserve less, remove other tasks, or add a node.',
  'shoal-version': versionAdvice,
  'engine-version': versionAdvice,
  privileges: 'To allow the privileged options, set the label from the error on the nodes that may run the service.',
  gpu: 'The service needs a GPU, but no node with free capacity has one.',
  plugin:
    'No node has the volume or logging plugin that the service needs. Install and enable it, then restart Shoal on that node.',
  constraint: 'No node matches the placement constraints of the service. Label a node, or change the constraints.',
  platform: 'The image was not built for the OS or CPU architecture of these nodes. Use a multi-platform image.',
  'host-port': 'The published port is in use on every eligible node. Free the port, or publish in ingress mode.',
  'max-replicas': 'The service has reached its limit of replicas per node. Raise the limit, or add a node.',
  'volume-node': 'The task can run only on the node that has its data. Make that node available to the task again.',
  'volumes-apart': "The task's volumes are on different nodes. Copy the data to one node, or remove a mount.",
  'volume-missing': "The node's engine no longer has the volume. Check that its disk is mounted.",
  'volume-empty': "Check that the disk that holds the volume's data is mounted.",
  'volume-unconfirmed': 'Start the nodes that may have newer data. The task then uses the newest data.',
  'host-path-missing':
    'Make a node that has the path available, or put the path on another node; Shoal finds it by itself. If an empty directory will do, list the path in the label shoal.volume.unpinned.',
  'host-path-ambiguous':
    'Choose the node with the right data by a placement constraint, or rename the outdated copies. If any copy will do, list the path in the label shoal.volume.unpinned.',
  'project-files-unavailable':
    'Fix the cause; the node tries again by itself. If no manager has the files, deploy the stack again from its project.',
  'volume-external': volumeAdvice,
  'volume-unshared': volumeAdvice,
  'volume-different': volumeAdvice,
  'volume-in-use': 'Two containers must not write to the same volume concurrently.',
  'writer-unconfirmed':
    'Bring the node back, or power it off and run that command. If the application supports several instances on its shared storage, set the label shoal.volume.overlap=allow.',
  'lease-held': 'The task starts when the previous task has stopped or its lease has expired.',
  'lease-unanswered': "The task's node must be able to reach a quorum of managers.",
  'lease-unguarded': "Run the node's daemon as root on the host, or exclude the node with a placement constraint.",
  'port-in-use':
    'Another program or container on the node is using the port. Free the port, or publish a different one.',
  dependency: 'The task starts when the service that it depends on reaches the required state.',
  'dependency-missing': 'Create that service, or remove the dependency.',
  'address-in-use': 'Another task is using the requested IP address.',
  'addresses-exhausted': 'The network has no free IP addresses.',
  'image-unavailable': 'Check the image name, and that the nodes have access to pull the image.',
  unhealthy:
    'Fix the program or its health check. If it needs more time to start, raise --health-start-period. For an image without curl or wget, --no-healthcheck with --health-http lets the node make the request.',
  'probe-failed':
    "Check the service's log for the cause. If the program responds like this only while it starts, add a health check. If the response is intended, give the service the label shoal.listen=off.",
  'hook-failed': 'Fix the post-start hook, or remove it.',
  'outside-change': 'Another program or a user on the node stopped, killed or changed the container.',
  'out-of-memory': 'The kernel killed a process in the container because it ran out of memory.',
  'wrong-platform': 'Build the image for the platform of the node, or for several platforms.',
  'command-missing':
    "Check that the image has the command. If it does, its interpreter is missing: check a script's #! line and line endings, or a program's C library.",
  'command-not-executable':
    'The command must be a file with execute permission: a program for this platform, or a script that starts with #!.',
  'user-missing': 'The image has no such user or group. Use one that it has, or a numeric ID.',
  'bind-source-missing': 'Create the path on every node that may run the task, or correct the source of the mount.',
  'mount-failed':
    'Check the source and the options of the mount. A file cannot be mounted on a directory, nor a directory on a file.',
  'image-damaged':
    'On that node, remove the image, other images that share its damaged layers, and the build cache. Then build, load or pull it again.',
  'container-damaged':
    "A power failure or disk error may have damaged the container's files. The next task gets a new container.",
};

/** The code of the reason that says most. */
export function causeOf(status: HasReasons): ReasonCode | undefined {
  // The node with its data may be fine, and its volume not.
  const causes = [
    'volume-unconfirmed',
    'volume-missing',
    'host-path-ambiguous',
    'host-path-missing',
    'no-space',
    'disk-space',
    'out-of-memory',
  ] as const;
  const isGeneral = hasReason(status, 'exited', 'create-failed', 'start-failed');
  return (
    causes.find((one) => hasReason(status, one)) ??
    reasonCodeOf(isGeneral ? { Reasons: status?.Reasons?.slice(-1) } : status)
  );
}

export function adviceByReason({ Status }: { Status: HasReasons }): string {
  const code = causeOf(Status);
  return (code && adviceByCode[code]) ?? '';
}

/** What helps a task that waits. */
export function adviceFor(view: View, task: Task): string {
  if (awaitsFittingNode(view, task)) return adviceByCode['node-unavailable']!;
  const advice = fitsNoAbsentNode(view, task) ? adviceByCode.constraint : adviceByReason(task);
  return `${explainConstraints(view, task)} ${advice} ${drainAdvice(view, task)}`.trim();
}

/** `node update --availability drain` moves no data. */
function drainAdvice(view: View, { Status }: Task): string {
  const node = view.get('Node', nodeIDsOf(Status, 'volume-node')[0] ?? '');
  if (node?.Spec?.Availability !== 'drain' || node.Status?.State !== 'ready') return '';
  const name = nodeReference(view, node);
  return `Run "shoal node update --availability active ${name}", or move its volumes away with "shoal node drain ${name}".`;
}

/** Whether the constraints are fine, and only a node that meets them is away. */
const awaitsFittingNode = (view: View, task: Task): boolean =>
  adviceByReason(task) === adviceByCode.constraint && fittingAbsentNodes(view, task) === 'some';

/** Whether the main reason is nodes that are away, although they fail the constraints as the others do. */
export function fitsNoAbsentNode(view: View, task: Task): boolean {
  const [main, ...others] = task.Status?.Reasons ?? [];
  if (main?.Code !== 'node-unavailable' || others.length === 0) return false;
  return others.every(({ Code }) => Code === 'constraint') && fittingAbsentNodes(view, task) === 'none';
}

/** Whether nodes that are away meet the task's constraints. A reason lists only its first nodes, so that may be unknown. */
function fittingAbsentNodes(view: View, { Spec, Status }: Task): 'some' | 'none' | 'unknown' {
  const { NodeIDs = [], NodeCount = 0 } = Status?.Reasons.find(({ Code }) => Code === 'node-unavailable') ?? {};
  const nodes = NodeIDs.flatMap((id) => view.get('Node', id) ?? []);
  const constraints = parseConstraints(Spec?.Placement?.Constraints ?? []);
  if (nodes.some((node) => satisfies(node, constraints))) return 'some';
  return nodes.length < NodeCount ? 'unknown' : 'none';
}

/** Which constraints a pending task's nodes fail, and what they have instead: `node.labels.disk==ssd fails on a (hdd), b (not set) and 2 more.` */
function explainConstraints(view: View, { Status }: Task): string {
  const unmet = Status?.Reasons.filter(({ Code }) => Code === 'constraint') ?? [];
  const sentences = unmet.map(({ Facts: { constraint = '' }, NodeIDs, NodeCount }) => {
    const key = constraint.split(/[=!]=/, 1)[0]!.trim();
    const nodes = NodeIDs.flatMap((id) => view.get('Node', id) ?? []);
    if (nodes.some((node) => constrainedValue(node, key) === undefined))
      return `${constraint} fails: nodes have no ${key}.`;
    const shown = nodes.map((node) => `${nodeDisplayName(node)} (${constrainedValue(node, key) || 'not set'})`).sort();
    const others = NodeCount > shown.length ? ` and ${NodeCount - shown.length} more` : '';
    return `${constraint} fails on ${shown.join(', ')}${others}.`;
  });
  return sentences.join(' ');
}

/** What a task does on its way to run. */
export const stepWords: Readonly<Record<string, string>> = {
  new: 'about to be scheduled',
  pending: 'waiting for a node',
  assigned: 'about to start',
  accepted: 'about to start',
  preparing: 'getting the image',
  ready: 'prepared, and waiting for its turn',
  starting: 'starting, or waiting for the health check',
};
