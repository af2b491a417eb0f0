import type { Node, OperationInit, Volume, VolumeLocation } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { followRejoinedNodes } from '../volumes/rejoined-nodes.js';
import { removeVolume } from '../volumes/volume-operations.js';
import type { Controller, ControllerPlan } from './controller.js';
import { transactionsOf } from './controller.js';

/** How long it is remembered where the volumes of a removed service are, and that one is missing: it may be deployed again. */
const keep_ms = 90 * 24 * 3_600_000;
const operations_max = 1_000;

/** Follows machines that join again, and forgets the volumes of removed nodes, and the data of services that were removed long ago. */
export const volumesController: Controller = {
  name: 'volumes',
  isPeriodic: true, // a dry run must not jump months ahead
  concerns,
  plan(view, now): ControllerPlan {
    const moves = followRejoinedNodes(view);
    const { operations, wakeAt } = moves.length > 0 ? { operations: moves, wakeAt: now } : forget(view, now);
    return { transactions: transactionsOf('reconcile', now, operations), wakeAt };
  },
};

function concerns({ kind, before, after }: Change): boolean {
  if (kind === 'Node') {
    const [was, is] = [before as Node | undefined, after as Node | undefined];
    return was?.Status?.State !== is?.Status?.State || was?.SuccessorID !== is?.SuccessorID;
  }
  if (kind === 'Volume') return after !== undefined && (after as Volume).Description?.Anonymous === null;
  return kind === 'VolumeLocation' || (kind === 'Service' && after === undefined);
}

function forget(view: View, now: number): { operations: OperationInit[]; wakeAt: number | undefined } {
  const operations: OperationInit[] = [];
  let wakeAt: number | undefined;
  const hasExpired = ({ UpdatedAt }: Volume | VolumeLocation, serviceName: string) => {
    if (view.byName('Service', serviceName) !== undefined) return false;
    const end = Date.parse(UpdatedAt) + keep_ms;
    if (end > now) wakeAt = Math.min(wakeAt ?? end, end);
    return end <= now;
  };
  for (const location of view.list('VolumeLocation')) {
    if (hasExpired(location, location.ServiceName))
      operations.push({ Action: 'remove', Kind: 'VolumeLocation', ID: location.ID });
  }
  for (const volume of view.list('Volume')) {
    const isOrphaned = view.get('Node', volume.NodeID) === undefined && !volume.RemovedNodeName;
    if (isOrphaned || (volume.IsMissing && hasExpired(volume, volume.Owner?.ServiceName ?? '')))
      operations.push(removeVolume(volume));
  }
  return { operations: operations.slice(0, operations_max), wakeAt: operations.length > operations_max ? now : wakeAt };
}
