import type { ServiceRules } from '../../api/services/service-rules.js';
import { isUnderWay, volumeNamesOf } from '../../manager/volumes/changes.js';
import { reason } from '../../model/reasons/reasons.js';
import { isFinal } from '../../model/task/task-states.js';
import { describeMove } from './api/describe-move.js';
import { replicaName } from './changes/group.js';

export const volumeDataRules: ServiceRules = {
  shownTask(task, view) {
    if (task.Status === null || isFinal(task.Status.State)) return task;
    for (const change of view.list('VolumeChange')) {
      if (!isUnderWay(change) || change.FromNodeID !== task.NodeID) continue;
      if (!change.Uses.some((use) => replicaName(use) === replicaName(task))) continue;
      const { ToNode, Message } = describeMove(view, change);
      const facts = { move: change.ID, volumes: volumeNamesOf(change).join(',') };
      const Reasons = [...task.Status.Reasons, reason('task-moves', facts, [{ ID: change.ToNodeID }])];
      return { ...task, Status: { ...task.Status, Message: `moves to ${ToNode}: ${Message}`, Reasons } };
    }
    return task;
  },
};
