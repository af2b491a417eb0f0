import type { OperationInit, Service } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import { anonymousOfRemoved, anonymousOfUpdate } from './anonymous-losses.js';
import { type DataChange, type DataLoss, viewAfter } from './data-change.js';
import { lossesOfCreated, mountLosses } from './mount-losses.js';
import { lossesOfNode } from './node-losses.js';
import { openedPorts, openedRoutes } from './opened-routes.js';
import { protectionLosses, protectionOfRemoved } from './protection-losses.js';
import { renamedWriters, writersOfOtherStacks } from './second-writers.js';

/**
 * The one check: compares the data that tasks have with what they will have after the operations. `movesVolumes`: of a drain that has been asked
 * to move them, or not to.
 */
export function findDataLosses(view: View, operations: readonly OperationInit[], movesVolumes?: boolean): DataLoss[] {
  const before = wholeView(view);
  const change = { before, after: viewAfter(before, operations) };
  const ids = [...new Set(operations.map(({ ID, Service, Node }) => Service?.ID || Node?.ID || ID || ''))];
  const isOfSettings = change.after.cluster() !== before.cluster();
  const services = isOfSettings ? [...before.list('Service')] : ids.flatMap((id) => before.get('Service', id) ?? []);
  const nodes = ids.flatMap((id) => before.get('Node', id) ?? []);
  const written = ids.flatMap((id) => change.after.get('Service', id) ?? []);
  const created = written.filter(({ Spec }) => !before.byName('Service', Spec!.Name));
  return [
    ...created.flatMap((service) => [...lossesOfCreated(change, service), ...renamedWriters(change, service, ids)]),
    ...written.flatMap((service) => writersOfOtherStacks(change, service)),
    ...services.flatMap((service) => lossesOfService(change, service)),
    ...openedRoutes(change, services),
    ...nodes.flatMap((node) => lossesOfNode(change, node, movesVolumes)),
  ];
}

function lossesOfService(change: DataChange, old: Service): DataLoss[] {
  const next = change.after.byName('Service', old.Spec!.Name);
  if (next === undefined) return [...protectionOfRemoved(change, old), ...anonymousOfRemoved(change, old)];
  // The cluster's settings have one warning for all services.
  if (next === old) return protectionLosses(change, old, next).filter(({ remedy }) => remedy);
  return [
    ...protectionLosses(change, old, next),
    ...openedPorts(old, next),
    ...mountLosses(change, old, next),
    ...anonymousOfUpdate(change, old, next),
  ];
}
