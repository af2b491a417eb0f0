import type { ServiceRules } from '../../manager/services/service-rules.js';
import { isUnderWay } from '../../manager/volumes/changes.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import { reason } from '../../model/reasons/reasons.js';
import { isFinal } from '../../model/task/task-states.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { messageOfChange } from './api/describe-move.js';
import { backupLabels } from './backups/labels.js';
import { backupLabelsOf } from './backups/settings.js';
import { shellWarnings } from './backups/shell-syntax.js';
import { replicaName } from './changes/group.js';
import { requireSeparateDirectories, writableRepositoryWarnings } from './mounts/separate-directories.js';
import { wordsOf } from './move-words.js';

export const volumeDataRules: ServiceRules = {
  created: (service, { view }) => requireSeparateDirectories(view, service),
  updated: (service, { view }) => requireSeparateDirectories(view, service),
  specWarnings(spec, view) {
    const ofRepositories = writableRepositoryWarnings(view, spec);
    if (backupLabelsOf(view, spec) === undefined) return ofRepositories;
    return [...ofRepositories, ...shellWarnings(spec.Labels[backupLabels.command.name])];
  },
  shownTask(task, view) {
    if (task.Status === null || isFinal(task.Status.State)) return task;
    for (const change of view.list('VolumeChange')) {
      // The task of a node that is down has been replaced by one that waits, and that is the one which users look at.
      const isConcerned =
        change.FromNodeID === task.NodeID || (change.Kind !== 'move' && task.DesiredState !== 'shutdown');
      if (!isUnderWay(change) || !isConcerned) continue;
      if (!change.Uses.some((use) => replicaName(use) === replicaName(task))) continue;
      const Message = `${wordsOf(change).doing} ${nodeNameByID(view, change.ToNodeID)}: ${messageOfChange(view, change)}`;
      const facts = { move: change.ID, volumes: volumeNamesOf(change).join(',') };
      const Reasons = [...task.Status.Reasons, reason('task-moves', facts, [{ ID: change.ToNodeID }])];
      return { ...task, Status: { ...task.Status, Message, Reasons } };
    }
    return task;
  },
};
