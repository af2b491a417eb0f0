import type { ServiceRow, TaskRow } from '../../../api/dashboard/live-data.js';
import { type ClusterState, isWanted } from '../../data/cluster-state.js';
import { countOf } from '../../data/format.js';

/** Why one or several replicas are missing, and what helps. */
export interface Shortage {
  /** Names of the tasks, such as `web.3`. */
  tasks: readonly string[];
  /** Without a verb that depends on their number: `failed with exit code 1` */
  reason: string;
  advice: string;
  /** A task that failed and whose log may say why. */
  failed?: string;
}

const missingVolumeAdvice = "The node's engine no longer has the volume. Check that its disk is mounted.";

/** By how the error of a pending task names what it lacks (src/scheduler/filters.ts). Volumes come first: another node would not help. */
const placementAdvice: readonly (readonly [RegExp, string])[] = [
  [/^waits for .*, which ha(?:s|ve) the volume/, 'The task runs only where its data is. Let that node take it again.'],
  [/no node has all of its volumes/, 'Its volumes are on different nodes. Copy the data to one, or remove a mount.'],
  [/has disappeared from/, missingVolumeAdvice],
  [
    /the (?:external )?volume \S+ (?:does not exist|mounts other storage|on .* has other options)/,
    'The task needs the volume as the service describes it. The command shoal volume ls shows what the nodes have.',
  ],
  [
    /insufficient resources/,
    'Each task reserves more CPU or memory than a node has left. Reserve less, remove other tasks, or add a node.',
  ],
  [/not available for new tasks/, 'Nodes are drained, paused or down. Activate one, or start it again.'],
  [/scheduling constraints/, 'No node fits the placement constraints of the service. Label a node, or change them.'],
  [/max replicas per node/, 'The service allows a limited number of tasks on a node. Allow more, or add a node.'],
  [/host-mode port/, 'The published port is in use on each node that would do. Free it, or publish in ingress mode.'],
  [/unsupported platform/, 'The image was not built for the processors of these nodes. Use one for several platforms.'],
  [/missing plugin/, 'No node has the volume or network plugin that the service needs. Install it.'],
  [/no GPU/, 'The service needs a GPU, which no node with room has.'],
  [
    /Address already in use|no available IPv/,
    'The network has no address left, or another task has the one asked for.',
  ],
  [/or newer needed/, 'Nodes run versions that are too old for what the service uses. Upgrade them.'],
];

const imageProblem =
  /no such image|pull access denied|manifest|not found|repository does not exist|unauthorized|registry/i;

const rejectionAdvice: readonly (readonly [RegExp, string])[] = [
  [/has disappeared from/, missingVolumeAdvice],
  [imageProblem, 'Check the name of the image, and that the nodes may pull it.'],
];

/** What keeps a service from having all of its replicas, grouped by reason, failures first. Empty when none is missing. */
export function findShortages(cluster: ClusterState, service: ServiceRow): Shortage[] {
  const { running, desired } = cluster.replicas(service);
  if (running >= desired) return [];
  const found = new Map<string, Shortage & { tasks: string[] }>();
  const tasks = cluster.tasksOfService(service.id).filter(({ iteration }) => iteration === service.iteration);
  let explained = 0;
  for (const [, slot] of groupBySlot(tasks)) {
    if (slot.some((task) => cluster.isReplica(service, task))) continue;
    const shortage = explainSlot(cluster, slot);
    if (shortage === undefined) continue;
    explained++;
    const name = cluster.taskName(slot[0]!);
    const same = found.get(shortage.reason);
    if (same) same.tasks.push(name);
    else found.set(shortage.reason, { ...shortage, tasks: [name] });
  }
  const others = desired - running - explained;
  if (others > 0) {
    const reason = ['paused', 'rollback_paused'].includes(service.update?.state ?? '')
      ? 'not started, because the update is paused'
      : 'not created yet';
    found.set('', { tasks: [countOf(others, 'task')], reason, advice: '' });
  }
  return [...found.values()].sort((a, b) => Number(b.failed !== undefined) - Number(a.failed !== undefined));
}

/** The tasks of each slot; of a service with one task on each node, those of each node. */
function groupBySlot(tasks: readonly TaskRow[]): Map<string, TaskRow[]> {
  const slots = new Map<string, TaskRow[]>();
  for (const task of tasks) {
    const key = String(task.slot ?? task.node ?? task.id);
    slots.set(key, [...(slots.get(key) ?? []), task]);
  }
  return slots;
}

/** `slot`: its tasks, the present one first. Undefined if it is not to have one that runs. */
function explainSlot(cluster: ClusterState, slot: readonly TaskRow[]): Omit<Shortage, 'tasks'> | undefined {
  const [current, ...earlier] = slot;
  if (current === undefined) return undefined;
  const failures = slot.filter(({ state }) => state === 'failed' || state === 'rejected');
  const [lastFailure] = failures;
  if (!isWanted(current.desired)) {
    if (lastFailure === undefined) return undefined;
    return {
      ...explainFailure(lastFailure, failures.length, cluster.isHistoryFull(current)),
      advice: 'Its restart policy does not start it again.',
    };
  }
  if (current.state === 'pending' || current.state === 'new') {
    const error = current.error ?? '';
    if (error === '') return { reason: 'about to get a node', advice: '' };
    const advice = placementAdvice.find(([pattern]) => pattern.test(error.split(';', 1)[0]!))?.[1] ?? '';
    return { reason: `waiting for a node: ${error}`, advice };
  }
  if (current.state === 'starting' && current.error?.startsWith('waits for the container '))
    return {
      reason: `not started: it ${current.error}`,
      advice: 'Two containers must not write to one volume at once.',
    };
  if (lastFailure !== undefined) return explainFailure(lastFailure, failures.length, cluster.isHistoryFull(current));
  const node = cluster.get('nodes', current.node);
  const lost = earlier.find((task) => cluster.get('nodes', task.node)?.state === 'down');
  if (current.state === 'running' && node?.state === 'down') {
    return { reason: `on ${node.name}, which is down`, advice: 'It is replaced on another node.' };
  }
  const place = node === undefined ? '' : ` on ${node.name}`;
  const why = lost ? `, after ${cluster.get('nodes', lost.node)?.name} went down` : '';
  return { reason: `${stepWords[current.state] ?? current.state}${place}${why}`, advice: '' };
}

/** What a task does on its way to run. */
export const stepWords: Readonly<Record<string, string>> = {
  new: 'about to get a node',
  pending: 'waiting for a node',
  assigned: 'about to start',
  accepted: 'about to start',
  preparing: 'getting the image',
  ready: 'prepared, and waiting for its turn',
  starting: 'starting, or waiting for the health check',
};

/** What is known about the last of `count` failures of a task. `mayBeMore`: earlier ones are no longer known. */
export function explainFailure(task: TaskRow, count: number, mayBeMore = false): Omit<Shortage, 'tasks'> {
  const times = count > 1 ? `failed ${mayBeMore ? 'at least ' : ''}${count} times, last` : 'failed';
  const error = task.error ?? '';
  if (task.state === 'rejected' || imageProblem.test(error)) {
    const advice =
      rejectionAdvice.find(([pattern]) => pattern.test(error))?.[1] ?? 'The engine could not make its container.';
    return { reason: `${times}: ${error || 'rejected by its node'}`, advice, failed: task.id };
  }
  const hint = exitHints[task.exitCode ?? 0] ?? 'Its last lines may say why.';
  const code = task.exitCode ? `exit code ${task.exitCode}` : error || 'it ended';
  return {
    reason: `${times} with ${code}`.replace('with it ended', 'because it ended'),
    advice: hint,
    failed: task.id,
  };
}

const exitHints: Readonly<Record<number, string>> = {
  125: 'The engine could not start its container.',
  126: 'The command of the container cannot be executed.',
  127: 'The command of the container does not exist in the image.',
  137: 'It was killed, mostly because it used more memory than its limit allows.',
  139: 'It crashed with a memory error.',
};
