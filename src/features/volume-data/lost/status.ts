import { type FeatureStatus, newProblem } from '../../../manager/status/judgement.js';
import { waitsOnLoss } from '../../../manager/volumes/lost-data.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { nodeDisplayName, nodeNameByID } from '../../../model/node/node-names.js';
import { seededRandom } from '../../../model/random.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import type { Problem } from '../../../model/status/report.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { joinedNames } from '../../../model/text.js';
import type { Service } from '../../../model/types.js';
import { formatSpan } from '../../../model/units.js';
import { isDirectoryName } from '../../../model/volume/aliases.js';
import type { View } from '../../../store/view.js';
import { tasksOfUse } from '../api/describe-move.js';
import { blockedFailovers } from '../failover/host-paths.js';
import { automaticPromotion, type LostVolumes, lostVolumes } from '../failover/lost-volumes.js';
import { type LostGroup, lostGroups } from './lost-groups.js';
import { RecoveryOptions } from './recovery-options.js';

export const lostVolumesStatus: FeatureStatus = {
  problems(view, now_ms) {
    const failovers = lostVolumes(view);
    return lostGroups(view)
      .flatMap((lost) => {
        const failover = failovers.find(
          ({ node, group }) => node.ID === lost.node.ID && group.names[0] === lost.group.names[0],
        );
        return lostProblem(view, lost, failover, now_ms) ?? [];
      })
      .concat(blockedFailovers(view));
  },
};

/** By cause: what has happened to the volumes, and how to get them back without a loss. */
const wording: Readonly<Record<LostGroup['cause'] | 'emptied', readonly [string, string]>> = {
  down: ['is down with', 'If the node can come back, wait for it'],
  reinstalled: ['has joined again without', 'If its previous disk still exists, mount it and wait'],
  removed: ['was removed with', 'If the machine still has the data, join it again under that name and wait'],
  emptied: ['has no data in', 'If it was moved, or its disk is not mounted, put it back and wait'],
  missing: ['no longer has', 'If a disk is not mounted, mount it, restart the engine and wait'],
};

const desiredTasksOf = (view: View, { group }: LostGroup) =>
  group.uses.flatMap((use) => tasksOfUse(view, use)).filter(isDesiredUp);

function lostProblem(
  view: View,
  lost: LostGroup,
  failover: LostVolumes | undefined,
  now_ms: number,
): Problem | undefined {
  const { group, names, cause } = lost;
  const tasks = desiredTasksOf(view, lost);
  // Without a task, nothing could end the problem of data that is gone for good.
  const isUsed =
    cause === 'down' ? group.uses.some((use) => view.byName('Service', use.ServiceName)) : tasks.length > 0;
  if (!isUsed) return undefined;
  const options = new RecoveryOptions(view, lost);
  const [node, { copy }, [event, wait]] = [
    nodeDisplayName(lost.node),
    options,
    wording[options.isEmptied ? 'emptied' : cause],
  ];
  const age =
    copy?.StateAt &&
    `; ${nodeNameByID(view, copy.NodeID)} has a copy that is ${formatSpan(now_ms - Date.parse(copy.StateAt))} old`;
  const shownNames = names.map((name) => view.volumeOn(lost.node.ID, name)?.Description?.Alias?.Directory || name);
  const isMaintenance = cause === 'down' && lost.node.Spec?.Availability === 'drain';
  const problem = newProblem('volume-lost', `${lost.node.ID}/${group.names[0]}`, {
    Severity: waitsOnLoss(view) && tasks.length > 0 && !isMaintenance ? 'error' : 'warning',
    Message: `${node} ${event} ${joinedNames(shownNames, 'and')}${age ?? ''}`,
    Remedy: 'Automatic failover promotes the copy once the lease of the old task has expired.',
    Facts: { node, nodeID: lost.node.ID, volumes: names.join(','), cause, ...(copy && { stateAt: copy.StateAt }) },
  });
  const random = seededRandom(2 ** 31); // for ids that are never stored
  const maxLoss_ms = failover?.maxLoss_ms;
  const refusal =
    maxLoss_ms === undefined ? '' : automaticPromotion(view, { ...failover!, maxLoss_ms }, now_ms, random);
  if (typeof refusal !== 'string') return problem;
  const [first, ...others] = options
    .withData()
    .map(({ action, command }) => ({ Remedy: `Or ${action}; later writes are lost:`, Command: command }));
  const waiting = view.get(
    'Service',
    tasks.find(({ NodeID, Status }) => NodeID === '' || hasReason(Status, 'volume-empty'))?.ServiceID ?? '',
  );
  if (waiting !== undefined) {
    const Remedy = `As a last resort, give up the data, and start all waiting tasks of ${waiting.Spec?.Name} empty:`;
    others.push({ Remedy, Command: options.startEmpty(waiting).command });
  }
  return {
    ...problem,
    Details: refusal ? `Automatic failover is blocked: ${refusal}.` : directoryAdvice(view, lost, options, waiting),
    Remedy: `${wait}: no data is lost that way. ${first?.Remedy ?? 'No usable copy or backup is known.'}`,
    Command: first?.Command ?? '',
    Alternatives: others,
  };
}

/** Nodes report no host directories, and without a volume nothing shows whether a machine has kept its disk. */
function directoryAdvice(view: View, lost: LostGroup, options: RecoveryOptions, waiting: Service | undefined): string {
  const successor = rejoinedNodes(view).get(lost.node.ID);
  const hostname = successor?.Description?.Hostname;
  if (!waiting || !hostname || !lost.names.every(isDirectoryName)) return '';
  // A constraint would also pin the replicas whose data is elsewhere.
  const affected = desiredTasksOf(view, lost);
  if ([...view.tasksOfService(waiting.ID)].some((task) => isDesiredUp(task) && !affected.includes(task))) return '';
  const command = options.startOn(waiting, successor);
  return `Shoal cannot see whether ${hostname} has kept its directories. If it has, "${command}" uses them as they are.`;
}
