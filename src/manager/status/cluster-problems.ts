import { shoalVersionOf } from '../../model/feature-level.js';
import { diskTroubleOf, isLowOnDisk } from '../../model/node/disks.js';
import { abbreviatedList, nodeDisplayName, nodeReference, nodeReferenceByID } from '../../model/node/node-names.js';
import { flappingOf } from '../../model/node/probation.js';
import { factsOf, hasReason, reasonCodeOf } from '../../model/reasons/reasons.js';
import type { Problem } from '../../model/status/report.js';
import type { Cluster, Node } from '../../model/types.js';
import { formatBytes } from '../../model/units.js';
import { isOldCopy } from '../../model/volume/copies.js';
import { countOf } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { certificateProblem, rootProblem, tokenProblem } from './expiry-problems.js';
import { factsOfNode, newProblem } from './judgement.js';

/** What a manager knows beside the replicated state. Times are milliseconds since 1970. */
export interface ManagerFacts {
  /** Raft's view of the managers, by node id. */
  managers: ReadonlyMap<string, { leader: boolean; reachable: boolean }>;
  /** Why this manager can store nothing. */
  diskProblem?: string | undefined;
  /** See ManagerBackend. */
  unconfirmedNodeIDs?: readonly string[] | undefined;
  rootCertificateEnd_ms?: number | undefined;
  /** Of this manager's scheduled backups. `since_ms`: the last good one, or else the start of the daemon. */
  backup?: { since_ms: number; interval_ms: number; failure: string } | undefined;
}

/** What is wrong with the cluster itself. */
export function findClusterProblems(view: View, facts: ManagerFacts, now_ms: number, isUpgrading = false): Problem[] {
  const nodes = [...view.list('Node')];
  return [
    managerProblem(view, facts),
    ownDiskProblem(facts),
    isUpgrading ? undefined : unconfirmedProblem(view, facts),
    ...nodes.map((node) => downProblem(view, node) ?? certificateProblem(view, node, now_ms)),
    ...nodes.map((node) => diskProblem(view, node)),
    rootProblem(facts.rootCertificateEnd_ms, now_ms),
    ...Array.from(view.list('AccessToken'), (token) => tokenProblem(token, now_ms)),
    ...backupProblems(facts, now_ms),
    isUpgrading ? undefined : versionProblem(nodes),
  ].filter((problem) => problem !== undefined);
}

function managerProblem(view: View, { managers }: ManagerFacts): Problem | undefined {
  const nameOf = (ID: string) => nodeDisplayName(view.get('Node', ID) ?? { ID, Description: null });
  const lostIDs = [...managers]
    .flatMap(([id, { reachable }]) => (reachable ? [] : id))
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const lost = lostIDs.map(nameOf);
  const quorum = Math.floor(managers.size / 2) + 1;
  const spare = managers.size - lost.length - quorum;
  const Facts = { nodes: lost.join(','), managers: String(managers.size), quorum: String(quorum) };
  if (spare < 0 || ![...managers.values()].some(({ leader }) => leader)) {
    const hasLeases = [...view.list('Service')].some(({ Spec }) => Spec?.TaskTemplate?.LeaseMilliseconds !== undefined);
    const but = hasLeases ? ', but tasks with shoal.at-most-one are killed when their leases expire' : '';
    return newProblem('no-leader', '', {
      Severity: 'error',
      Message: 'The managers have no leader: nothing can be changed',
      Details: `${lost.length === 0 ? 'An election may be in progress' : `Not reachable: ${lost.join(', ')}`}. Services keep running${but}. The status shown may be outdated.`,
      Remedy: `Restore quorum: start managers until ${quorum} of ${managers.size} are running.`,
      Facts,
    });
  }
  if (lost.length > 0) {
    return newProblem('managers-unreachable', '', {
      Severity: spare === 0 ? 'error' : 'warning',
      Message: `${lost.join(', ')}: ${lost.length === 1 ? 'this manager is' : 'these managers are'} not reachable`,
      Details:
        spare === 0
          ? 'If one more manager fails, the cluster loses quorum and accepts no changes.'
          : `${countOf(spare, 'more manager')} can fail without loss of quorum.`,
      Remedy: `Start ${lost.length === 1 ? 'it' : 'them'} again. If a manager is permanently lost, demote it and promote another node.`,
      Command: `shoal node demote ${nodeReferenceByID(view, lostIDs[0]!)}`,
      Facts,
    });
  }
  if (managers.size !== 2) return undefined;
  const worker = [...view.list('Node')].find(
    ({ Spec, Status }) => Spec?.Role === 'worker' && Status?.State === 'ready',
  );
  return newProblem('two-managers', '', {
    Severity: 'warning',
    Message: 'Two managers are no safer than one',
    Details: 'If either manager fails, the cluster loses quorum and accepts no changes.',
    Remedy: 'Add a third manager.',
    Command: worker ? `shoal node promote ${nodeReference(view, worker)}` : '',
    Facts,
  });
}

export function ownDiskProblem({ diskProblem }: Pick<ManagerFacts, 'diskProblem'>): Problem | undefined {
  if (diskProblem === undefined) return undefined;
  const problem = newProblem('manager-disk-full', '', {
    Severity: 'error',
    Message: 'The disk of this manager is full: it refuses changes',
    Details: 'The manager does not count towards quorum, and its dashboard, events and metrics are not updated.',
    Remedy: 'Free disk space, but do not delete anything in the state directory. The manager resumes automatically.',
    Command: 'df -h',
  });
  const fromReserve = {
    Remedy: 'You can still remove, stop or update services, and run "shoal system prune". To see what takes the space:',
    Command: 'shoal system df --verbose',
  };
  return { ...problem, Alternatives: [fromReserve] };
}

function unconfirmedProblem(view: View, { unconfirmedNodeIDs = [] }: ManagerFacts): Problem | undefined {
  const names = unconfirmedNodeIDs
    .flatMap((id) => view.get('Node', id) ?? [])
    .map(nodeDisplayName)
    .sort();
  if (names.length === 0) return undefined;
  return newProblem('nodes-unconfirmed', '', {
    Severity: 'warning',
    Message: `The state of the tasks on ${abbreviatedList(names)} is unknown`,
    Details: 'A daemon, engine or machine has just restarted. Tasks that are shown as running may have stopped.',
    Remedy: 'Check again in a few seconds. A node that does not report is marked as down.',
    Facts: { nodes: names.join(',') },
  });
}

function downProblem(view: View, node: Node): Problem | undefined {
  const { State, Message = '' } = node.Status ?? {};
  if (State !== 'down' && State !== 'disconnected') return undefined;
  // The restore of the cluster reports these, and removes them.
  if ([...view.list('Recovery')].some(({ IsFinished, Nodes }) => !IsFinished && Nodes.some(({ ID }) => ID === node.ID)))
    return undefined;
  // Where no reasons are stored, silence is known, and the only other cause is the engine.
  const isEngine =
    hasReason(node.Status, 'engine-failed') || (Message !== '' && reasonCodeOf(node.Status) === undefined);
  return newProblem('node-down', node.ID, {
    Severity: 'error',
    Message: `${nodeDisplayName(node)} is ${State}`,
    Details: Message,
    Remedy: isEngine
      ? 'Docker Engine is not working. Check its status on the node.'
      : 'Check that the machine is running and reachable, then check the status of its daemon.',
    Command: `systemctl status ${isEngine ? 'docker' : 'shoal'}`,
    Facts: factsOfNode(node),
  });
}

function diskProblem(view: View, node: Node): Problem | undefined {
  const trouble = diskTroubleOf(node) ?? diskTroubleOf(node, 'state-disk-low');
  if (trouble === undefined) return undefined;
  const [isEngine, isReadOnly] = [isLowOnDisk(node), trouble === 'read-only disk'];
  const canPrune = !isReadOnly && node.Status?.State === 'ready';
  const reference = nodeReference(view, node);
  const consumers = factsOf(node.Status, 'disk-low')?.consumers;
  const problem = newProblem('node-disk-low', node.ID, {
    Severity: 'warning',
    Message: `${nodeDisplayName(node)} ${isReadOnly ? 'has a' : 'is'} ${trouble}${isEngine ? ', and gets no new tasks' : ''}`,
    Details: node.Status!.Message + (consumers ? `. Largest consumers: ${consumers}` : ''),
    Remedy: isEngine
      ? 'Free disk space on the node. It then accepts tasks again automatically. The daemon flag --min-free-disk sets the threshold.'
      : 'Free disk space on the node, but do not delete anything in the state directory. A manager with a full disk refuses changes.',
    Command: !isEngine ? 'df -h' : canPrune ? `shoal system df ${reference}` : 'docker system df',
    ...(isReadOnly && {
      Remedy:
        'The kernel makes a file system read-only after a disk error. Repair the file system, and mount it writable.',
      Command: 'dmesg',
    }),
    Facts: factsOfNode(node),
  });
  const prune = {
    Remedy: 'Remove the images and build cache that the cluster no longer needs.',
    Command: `shoal system prune ${reference}`,
  };
  return canPrune ? { ...problem, Alternatives: [prune, ...trashAdvice(view, node)] } : problem;
}

/** Shoal never empties the trash to make room. */
function trashAdvice(view: View, { ID }: Node): { Remedy: string; Command: string }[] {
  const copies = [...view.list('VolumeCopy')].filter((one) => one.NodeID === ID && isOldCopy(one) && !one.IsDiscarded);
  if (copies.length === 0) return [];
  const bytes = copies.reduce((sum, { Size }) => sum + Size, 0);
  const size = bytes > 0 ? ` (at least ${formatBytes(bytes)})` : '';
  const Remedy = `The trash has ${countOf(copies.length, 'volume')} there${size}. List them, and delete what you do not need.`;
  return [{ Remedy, Command: 'shoal trash ls' }];
}

export function* backupProblems({ backup }: ManagerFacts, now_ms: number): Iterable<Problem> {
  if (backup === undefined) return;
  const Command = 'shoal swarm backup FILE';
  if (backup.failure !== '') {
    const Remedy = 'Fix the cause. The next backup runs automatically. To create a backup now:';
    const Message = 'The last backup failed';
    yield newProblem('backup-failed', '', { Severity: 'error', Message, Details: backup.failure, Remedy, Command });
  }
  const hours = Math.floor((now_ms - backup.since_ms) / 3_600_000);
  if (hours === 0 || now_ms - backup.since_ms < 2 * backup.interval_ms) return;
  yield newProblem('backup-old', '', {
    Severity: 'warning',
    Message: `No backup has been created for ${hours < 48 ? countOf(hours, 'hour') : countOf(Math.floor(hours / 24), 'day')}`,
    Remedy: "Check this manager's log. To create a backup now:",
    Command,
  });
}

function versionProblem(nodes: readonly Node[]): Problem | undefined {
  const versions = [...new Set(nodes.map(shoalVersionOf))].filter((version) => version !== '').sort();
  if (versions.length < 2) return undefined;
  return newProblem('mixed-versions', '', {
    Severity: 'warning',
    Message: 'Nodes run different versions of Shoal',
    Details: versions.join(', '),
    Remedy: 'Finish the upgrade: new features become available when all nodes support them.',
    Facts: { versions: versions.join(',') },
  });
}

/** Of a node that is ready, and that new tasks avoid. */
export function flappingProblems(node: Node, now_ms: number, cluster?: Cluster): Problem[] {
  const flapping = flappingOf(node, now_ms);
  if (flapping === undefined) return [];
  const period_s = (cluster?.Spec?.Dispatcher?.HeartbeatPeriod ?? 0) / 1e9;
  return [
    newProblem('node-flaps', node.ID, {
      Severity: 'warning',
      Message: `${nodeDisplayName(node)} goes down repeatedly`,
      Details: flapping.text,
      Remedy:
        "Check the node's network, load and Docker Engine. If the machine stalls occasionally, increase the heartbeat period:",
      Command: `shoal swarm update --dispatcher-heartbeat ${Math.max(5, Math.ceil(2 * period_s))}s`,
      Facts: { ...factsOfNode(node), ...flapping.reasons[0]!.Facts },
    }),
  ];
}
