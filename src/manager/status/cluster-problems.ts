import { levelOf, shoalVersionOf, supportedLevelOf } from '../../model/feature-level.js';
import { diskTroubleOf, isLowOnDisk } from '../../model/node/disks.js';
import { nodeDisplayName, nodeReference, nodeReferenceByID } from '../../model/node/node-names.js';
import { hasReason, reasonCodeOf } from '../../model/reasons/reasons.js';
import type { Problem } from '../../model/status/report.js';
import type { Node } from '../../model/types.js';
import { countOf } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { newProblem } from './judgement.js';

/** What a manager knows beside the replicated state. Times are milliseconds since 1970. */
export interface ManagerFacts {
  /** Raft's view of the managers, by node id. */
  managers: ReadonlyMap<string, { leader: boolean; reachable: boolean }>;
  /** Why this manager can store nothing. */
  diskProblem?: string | undefined;
  rootCertificateEnd_ms?: number | undefined;
  /** Of this manager's scheduled backups. `since_ms`: the last good one, or else the start of the daemon. */
  backup?: { since_ms: number; interval_ms: number; failure: string } | undefined;
}

const day_ms = 24 * 60 * 60 * 1000;
const nodeCertificate_days = 10;
const rootCertificate_days = 90;

/** What is wrong with the cluster itself. */
export function findClusterProblems(view: View, facts: ManagerFacts, now_ms: number, isUpgrading = false): Problem[] {
  const nodes = [...view.list('Node')];
  return [
    managerProblem(view, facts),
    ownDiskProblem(facts),
    ...nodes.map((node) => downProblem(view, node) ?? certificateProblem(node, now_ms)),
    ...nodes.map((node) => diskProblem(view, node)),
    rootProblem(facts, now_ms),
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
    const but = hasLeases ? ', but those with shoal.at-most-one are killed when their leases end' : '';
    return newProblem('no-leader', '', {
      Severity: 'error',
      Message: 'The managers have no leader: nothing can be changed',
      Details: `${lost.length === 0 ? 'They may be electing one' : `Not reachable: ${lost.join(', ')}`}. Services go on as they are${but}; what is shown of them may be outdated.`,
      Remedy: `Start managers again until ${quorum} of ${managers.size} run.`,
      Facts,
    });
  }
  if (lost.length > 0) {
    return newProblem('managers-unreachable', '', {
      Severity: spare === 0 ? 'error' : 'warning',
      Message: `${lost.join(', ')}: ${lost.length === 1 ? 'this manager is' : 'these managers are'} not reachable`,
      Details:
        spare === 0
          ? 'If one more fails, nothing can be changed any more.'
          : `${countOf(spare, 'more manager')} may fail before nothing can be changed any more.`,
      Remedy: `Start ${lost.length === 1 ? 'it' : 'them'} again. If one is lost for good, demote it, and promote another node.`,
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
    Details: 'If either of them fails, nothing can be changed any more.',
    Remedy: 'Have three managers.',
    Command: worker ? `shoal node promote ${nodeReference(view, worker)}` : '',
    Facts,
  });
}

function ownDiskProblem({ diskProblem }: ManagerFacts): Problem | undefined {
  if (diskProblem === undefined) return undefined;
  return newProblem('manager-disk-full', '', {
    Severity: 'error',
    Message: 'The disk of this manager is full: it refuses changes',
    Details: 'It does not count for the majority, and its dashboard, events and metrics stand still.',
    Remedy: 'Make room, but remove nothing in its state directory. It goes on by itself.',
    Command: 'df -h',
  });
}

const factsOfNode = (node: Node) => ({ node: nodeDisplayName(node), nodeID: node.ID });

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
      ? 'Its Docker Engine does not work: see its state on the node.'
      : 'See whether the machine runs and is connected, and the state of its daemon.',
    Command: `systemctl status ${isEngine ? 'docker' : 'shoal'}`,
    Facts: factsOfNode(node),
  });
}

function diskProblem(view: View, node: Node): Problem | undefined {
  const trouble = diskTroubleOf(node) ?? diskTroubleOf(node, 'state-disk-low');
  if (trouble === undefined) return undefined;
  const [isEngine, isReadOnly] = [isLowOnDisk(node), trouble === 'read-only disk'];
  const canPrune = !isReadOnly && supportedLevelOf(node) >= levelOf('disk-usage');
  const reference = nodeReference(view, node);
  const problem = newProblem('node-disk-low', node.ID, {
    Severity: 'warning',
    Message: `${nodeDisplayName(node)} ${isReadOnly ? 'has a' : 'is'} ${trouble}${isEngine ? ', and gets no new tasks' : ''}`,
    Details: node.Status!.Message,
    Remedy: isEngine
      ? 'Make room there: it takes tasks again by itself. The limit is --min-free-disk of its daemon.'
      : 'Make room there, but remove nothing in the state directory. A manager with a full disk refuses changes.',
    Command: !isEngine ? 'df -h' : canPrune ? `shoal system df ${reference}` : 'docker system df',
    ...(isReadOnly && {
      Remedy: 'The kernel does that after an error of the disk. Repair the file system, and mount it writable.',
      Command: 'dmesg',
    }),
    Facts: factsOfNode(node),
  });
  const prune = {
    Remedy: 'Remove the images and build cache that the cluster no longer needs.',
    Command: `shoal system prune ${reference}`,
  };
  return canPrune ? { ...problem, Alternatives: [prune] } : problem;
}

function certificateProblem(node: Node, now_ms: number): Problem | undefined {
  const days = (Date.parse(node.CertificateExpiry) - now_ms) / day_ms;
  if (Number.isNaN(days) || days >= nodeCertificate_days) return undefined;
  return newProblem('node-certificate-ends', node.ID, {
    Severity: days < 1 ? 'error' : 'warning',
    Message: `The certificate of ${nodeDisplayName(node)} ${endsIn(days)}`,
    Remedy: 'The node could not renew it: its log says why.',
    Command: 'journalctl -u shoal',
    Facts: { ...factsOfNode(node), end: node.CertificateExpiry },
  });
}

function rootProblem({ rootCertificateEnd_ms: end_ms }: ManagerFacts, now_ms: number): Problem | undefined {
  if (end_ms === undefined || end_ms - now_ms >= rootCertificate_days * day_ms) return undefined;
  const days = (end_ms - now_ms) / day_ms;
  return newProblem('root-certificate-ends', '', {
    Severity: days < nodeCertificate_days ? 'error' : 'warning',
    Message: `The cluster's root certificate ${endsIn(days)}`,
    Remedy: 'Replace it: no connection breaks.',
    Command: 'shoal swarm ca --rotate',
    Facts: { end: new Date(end_ms).toISOString() },
  });
}

function endsIn(days: number): string {
  return days < 0 ? 'has ended' : days < 1 ? 'ends today' : `ends in ${countOf(Math.floor(days), 'day')}`;
}

export function* backupProblems({ backup }: ManagerFacts, now_ms: number): Iterable<Problem> {
  if (backup === undefined) return;
  const Command = 'shoal swarm backup FILE';
  if (backup.failure !== '') {
    const Remedy = 'Mend the cause: the next one is made by itself. To make one now:';
    const Message = 'The last backup failed';
    yield newProblem('backup-failed', '', { Severity: 'error', Message, Details: backup.failure, Remedy, Command });
  }
  const hours = Math.floor((now_ms - backup.since_ms) / 3_600_000);
  if (hours === 0 || now_ms - backup.since_ms < 2 * backup.interval_ms) return;
  yield newProblem('backup-old', '', {
    Severity: 'warning',
    Message: `No backup was made for ${hours < 48 ? countOf(hours, 'hour') : countOf(Math.floor(hours / 24), 'day')}`,
    Remedy: "See this manager's log. To make one now:",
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
    Remedy: 'Finish the upgrade: new features wait until all nodes have them.',
    Facts: { versions: versions.join(',') },
  });
}
