import { ShoalError } from '../../model/errors.js';
import { isSchedulable } from '../../model/node/availability.js';
import { nodesSatisfying } from '../../model/node/constraints.js';
import { waitsForData } from '../../model/reasons/reasons.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Node, OperationInit, Service, Volume } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { mountsOfCompanions } from './companions.js';
import { acceptEmptiedVolumes } from './emptied-volumes.js';
import {
  currentData,
  type ReplicaData,
  taskOfData,
  volumeLocationID,
  volumeOfData,
  writeLocation,
} from './replica-data.js';
import { namedMountsOf } from './task-volumes.js';
import { copiesFor, volumesFor } from './unused-copies.js';
import { removeVolume } from './volume-operations.js';

/**
 * Gives up the data that tasks of the service wait for, so that they start on any node with empty volumes. Other services that used the same data,
 * and have no task running with it, follow them. Throws `failed-precondition` if no task waits.
 */
export function giveUpVolumes(view: View, service: Service, now_ms: number): OperationInit[] {
  const serviceName = service.Spec?.Name ?? '';
  const isExcluded = (node: Node | undefined) =>
    node && nodesSatisfying([node], service.Spec?.TaskTemplate).length === 0;
  // A task on a node that the constraints have just excluded may not have a successor yet.
  const waiting = [...view.tasksOfService(service.ID)].filter(
    (task) => isDesiredUp(task) && (task.NodeID === '' || isExcluded(view.get('Node', task.NodeID))),
  );
  const companions = mountsOfCompanions(view).get(serviceName) ?? [];
  const current = new Map([...currentData(view)].filter(([, data]) => data.isLocal && data.nodeID !== ''));
  const givenUp = new Set<ReplicaData>();
  const copies = new Set<Volume>();
  for (const { Slot: slot, Spec, TargetNodeID } of waiting) {
    const replica = { serviceName, slot };
    const sources = [...namedMountsOf(Spec), ...companions].map(({ Source }) => Source);
    // Where only some volumes have disappeared from a node that takes tasks, the task keeps the others.
    const disappeared = sources.filter((source) =>
      hasDisappeared(view, current.get(volumeLocationID(source, replica))),
    );
    for (const source of disappeared.length > 0 ? disappeared : sources) {
      for (const volume of volumesFor(view, source, replica)) if (volume.IsMissing) copies.add(volume);
      if (TargetNodeID !== '') continue; // a global service waits for nothing else
      for (const volume of copiesFor(view, source, replica, Spec)) copies.add(volume);
      const own = current.get(volumeLocationID(source, replica));
      if (own !== undefined) givenUp.add(own);
      for (const data of current.values()) {
        const isSameCopy = data.source === source && (own === undefined || data.nodeID === own.nodeID);
        // A replica that was scaled away would draw the others back to the volume that it shared with them.
        const isShared = data.replica.serviceName !== serviceName || (own && !source.includes('.Task.'));
        if (isSameCopy && isShared && !isInUse(view, data)) givenUp.add(data);
      }
    }
  }
  for (const data of givenUp) {
    const volume = volumeOfData(view, data);
    if (volume !== undefined) copies.add(volume);
  }
  for (const data of current.values()) {
    const volume = givenUp.has(data) ? undefined : volumeOfData(view, data);
    if (volume !== undefined) copies.delete(volume); // it is the data of another replica
  }
  const accepted = acceptEmptiedVolumes(view, service, now_ms);
  if (givenUp.size + copies.size + accepted.length === 0) {
    const reason = waiting.find(({ Status }) => Status?.Err && !waitsForData(Status))?.Status?.Err;
    const text = reason
      ? `${serviceName} has no data to give up, and its tasks wait for something else: ${reason}`
      : `no task of ${serviceName} waits for a volume`;
    throw new ShoalError('failed-precondition', text);
  }
  return [
    ...accepted,
    ...[...givenUp].map((data) => writeLocation(view, { ...data, nodeID: '' })),
    ...[...copies].map((one) =>
      one.IsMissing ? removeVolume(one) : updateIfUnchanged('Volume', { ...one, IsGivenUp: true }),
    ),
  ];
}

function hasDisappeared(view: View, data: ReplicaData | undefined): boolean {
  const node = data && view.get('Node', data.nodeID);
  return node !== undefined && isSchedulable(node) && volumeOfData(view, data!)?.IsMissing === true;
}

function isInUse(view: View, data: ReplicaData): boolean {
  const task = taskOfData(view, data);
  const isRunning = task?.Status?.State === 'running' && isDesiredUp(task);
  return isRunning && view.get('Node', data.nodeID)?.Status?.State === 'ready';
}
