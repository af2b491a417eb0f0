import { type FeatureStatus, newProblem } from '../../../manager/status/judgement.js';
import { dataOfTask, hasRun, type ReplicaData, volumeLocationID } from '../../../manager/volumes/replica-data.js';
import { shownText } from '../../../manager/volumes/shown-text.js';
import { standbysIn } from '../../../manager/volumes/standby.js';
import { volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import type { ProblemCode } from '../../../model/status/problem-codes.js';
import type { Problem } from '../../../model/status/report.js';
import { joinedNames } from '../../../model/text.js';
import type { Service, VolumeCopy, VolumeWork } from '../../../model/types.js';
import { formatSpan } from '../../../model/units.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { workIDOf } from '../changes/progress.js';
import { volumeDataLabels } from '../labels.js';
import { copiesAskedBy } from './settings.js';
import { hasFailed, hasOneOf, isComplete, keepsIn } from './standby-objects.js';

export const standbyStatus: FeatureStatus = {
  problems(view, now_ms) {
    const keeps = keepsIn(view);
    const copies = keeps.length === 0 ? [] : standbysIn(view).filter(isComplete);
    return keeps.flatMap((work) => problemOf(view, work, copies, now_ms) ?? []);
  },
  gauges: {
    shoal_service_volume_copies: {
      help: 'Number of complete standby copies on nodes that are up; the minimum across the volumes of the service',
      read: (service, _, { view }) =>
        extreme(Math.min, copiesByVolume(view, service), (copies) => {
          const nodeIDs = new Set(copies.map(({ NodeID }) => NodeID));
          return [...nodeIDs].filter((id) => view.get('Node', id)?.Status?.State !== 'down').length;
        }),
    },
    shoal_service_volume_copy_age_seconds: {
      help: 'Age of the newest standby copy; the maximum across the volumes of the service',
      read: (service, _, { view, now_ms }) =>
        extreme(Math.max, copiesByVolume(view, service), (copies) =>
          extreme(Math.min, copies, (copy) => ageOf_ms(copy, now_ms) / 1000),
        ),
    },
    shoal_service_volume_copy_pause_seconds: {
      help: 'How long the last standby copy update paused the tasks of the service; the maximum across its copies',
      read: (service, _, { view }) =>
        extreme(Math.max, copiesByVolume(view, service).flat(), (copy) => {
          const status = view.get('VolumeWork', workIDOf(copy, 'keep'))?.Status;
          return status ? status.PauseMilliseconds / 1000 : undefined;
        }),
    },
  },
};

const ageOf_ms = ({ StateAt }: VolumeCopy, now_ms: number) => Math.max(0, now_ms - Date.parse(StateAt));

function extreme<T>(pick: typeof Math.min, items: readonly T[], measure: (item: T) => number | undefined) {
  const values = items.flatMap((item) => measure(item) ?? []);
  return values.length === 0 ? undefined : pick(...values);
}

/** For each volume with data of a service that asks for copies: the complete ones on other nodes. */
function copiesByVolume(view: View, service: Service): VolumeCopy[][] {
  if (copiesAskedBy(service) === 0) return [];
  const copies = standbysIn(view).filter((copy) => isComplete(copy) && copy.NodeID !== copy.SourceNodeID);
  return currentDataOf(view, service).map(({ replica, source, nodeID }) => {
    const name = volumeNamesByNode(view, source, replica)(nodeID);
    return copies.filter((copy) => copy.SourceNodeID === nodeID && hasOneOf([name], copy));
  });
}

/** A scrape asks for each service, so this must not look at the tasks of all. */
function currentDataOf(view: View, { ID, Spec }: Service): ReplicaData[] {
  const recorded = [...view.list('VolumeLocation')]
    .filter(({ ServiceName }) => ServiceName === Spec?.Name)
    .map(({ ServiceName: serviceName, Slot: slot, Volume: source, NodeID: nodeID, TaskIndex: index }) => {
      return { replica: { serviceName, slot }, source, nodeID, index, isLocal: true };
    });
  const ofTasks = [...view.tasksOfService(ID)].filter(hasRun).flatMap((task) => dataOfTask(view, task));
  const oldestFirst = [...ofTasks, ...recorded].sort((a, b) => a.index - b.index);
  const newest = new Map(oldestFirst.map((data) => [volumeLocationID(data.source, data.replica), data]));
  return [...newest.values()].filter(({ isLocal, nodeID }) => isLocal && nodeID !== '');
}

function problemOf(view: View, work: VolumeWork, complete: readonly VolumeCopy[], now_ms: number): Problem | undefined {
  const names = volumeNamesOf(work);
  const volumes = joinedNames(names, 'and');
  const [source, node] = [nodeNameByID(view, work.NodeID), work.PeerNodeID && nodeNameByID(view, work.PeerNodeID)];
  const { Err = '', SkippedRounds = 0, RoundMilliseconds = 0 } = work.Status ?? {};
  const age_ms = extreme(
    Math.min,
    complete.filter((copy) => copy.SourceNodeID === work.NodeID && copy.NodeID === work.PeerNodeID),
    (copy) => (hasOneOf(names, copy) ? ageOf_ms(copy, now_ms) : undefined),
  );
  const problem = (code: ProblemCode, Message: string, Remedy: string) =>
    newProblem(code, `${work.NodeID}/${names[0]}/${work.PeerNodeID}`, {
      Severity: 'warning',
      Message,
      Details: shownText(view, Err, work),
      Remedy,
      Facts: { volumes: names.join(','), source, ...(node && { node, nodeID: work.PeerNodeID }) },
    });
  if (work.PeerNodeID === '')
    return problem(
      'volume-copy-unplaced',
      `No node can keep a required standby copy of ${volumes} on ${source}`,
      `Fix the cause, add a node that could run the tasks, or lower the label ${volumeDataLabels.copies}.`,
    );
  const state = age_ms === undefined ? 'it has none yet' : `its current copy is ${formatSpan(age_ms)} old`;
  if (hasFailed(work) || SkippedRounds > 0)
    return problem(
      'volume-copy-failing',
      `${node} cannot get a new copy of ${volumes} from ${source}; ${state}`,
      'Fix the cause if it persists. Shoal retries automatically.',
    );
  if (age_ms === undefined || age_ms <= 2 * work.IntervalMilliseconds + RoundMilliseconds) return undefined;
  return problem(
    'volume-copy-old',
    `The copy of ${volumes} on ${node} is ${formatSpan(age_ms)} old, and should be updated every ${formatSpan(work.IntervalMilliseconds)}`,
    `A task that is starting delays the update. Otherwise check the network and the disks of ${source} and ${node}, and the cluster's ${volumeDataLabels.rate}.`,
  );
}
