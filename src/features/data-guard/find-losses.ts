import type { OperationInit, Service } from '../../model/types.js';
import { removedNamesakeOf } from '../../store/trashed-objects.js';
import { type View, wholeView } from '../../store/view.js';
import { anonymousOfPlugins, anonymousOfRemoved, anonymousOfUpdate } from './anonymous-losses.js';
import { type DataChange, type DataLoss, viewAfter } from './data-change.js';
import { mistakenPaths } from './mistaken-paths.js';
import { lossesOfCreated, mountLosses } from './mount-losses.js';
import { lossesOfNode } from './node-losses.js';
import { openedPorts, openedRoutes } from './opened-routes.js';
import { protectionLosses, protectionOfRemoved } from './protection-losses.js';
import { anonymousOfRenamed, reopenedRoutes } from './removed-predecessors.js';
import { addedReplicas, renamedWriters, writersOfOtherStacks } from './second-writers.js';

interface Circumstances {
  /** Of a drain that has been asked to move them, or not to. */
  movesVolumes?: boolean | undefined;
  /** The client deploys a stack service by service, and sends paths of its own machine. */
  isFromDocker?: boolean;
}

/** The one check: compares the data that tasks have with what they will have after the operations. */
export function findDataLosses(
  view: View,
  operations: readonly OperationInit[],
  { movesVolumes, isFromDocker = false }: Circumstances = {},
): DataLoss[] {
  const before = wholeView(view);
  const change = { before, after: viewAfter(before, operations) };
  const ids = [...new Set(operations.map(({ ID, Service, Node }) => Service?.ID || Node?.ID || ID || ''))];
  const isOfSettings = change.after.cluster() !== before.cluster();
  const services = isOfSettings ? [...before.list('Service')] : ids.flatMap((id) => before.get('Service', id) ?? []);
  const nodes = ids.flatMap((id) => before.get('Node', id) ?? []);
  const written = ids.flatMap((id) => change.after.get('Service', id) ?? []);
  const created = written.filter(({ Spec }) => !before.byName('Service', Spec!.Name));
  return [
    ...created.flatMap((service) => [
      ...(lossesSinceRemoval(change, service) ?? lossesOfCreated(change, service)),
      ...renamedWriters(change, service, ids, isFromDocker),
    ]),
    ...created.flatMap((service) => reopenedRoutes(change, service)),
    ...(isFromDocker ? created : []).flatMap((service) => anonymousOfRenamed(change, service)),
    ...written.flatMap((service) => [...writersOfOtherStacks(change, service), ...anonymousOfPlugins(change, service)]),
    ...(isFromDocker ? written : []).flatMap((service) => mistakenPaths(change, service)),
    ...services.flatMap((service) => lossesOfService(change, service, isFromDocker)),
    ...openedRoutes(change, services),
    ...nodes.flatMap((node) => lossesOfNode(change, node, movesVolumes)),
  ];
}

/** Compares a new service with its former version, as if it were updated. Undefined if the trash has none. */
function lossesSinceRemoval({ before, after }: DataChange, next: Service): DataLoss[] | undefined {
  const old = removedNamesakeOf(before, next.Spec!);
  if (old === undefined) return undefined;
  const change = { before: viewAfter(before, [{ Action: 'create', Service: old }]), after };
  return [...openedPorts(old, next), ...openedRoutes(change, [old]), ...mountLosses(change, old, next)];
}

function lossesOfService(change: DataChange, old: Service, isFromDocker: boolean): DataLoss[] {
  const next = change.after.byName('Service', old.Spec!.Name);
  if (next === undefined) {
    const losses = [...protectionOfRemoved(change, old), ...anonymousOfRemoved(change, old)];
    // Docker's clients go on after a refused removal, and would leave half a stack.
    return isFromDocker ? losses.map((loss) => ({ ...loss, remedy: undefined })) : losses;
  }
  // The cluster's settings have one warning for all services.
  if (next === old) return protectionLosses(change, old, next).filter(({ remedy }) => remedy);
  return [
    ...protectionLosses(change, old, next),
    ...openedPorts(old, next),
    ...mountLosses(change, old, next),
    ...anonymousOfUpdate(change, old, next),
    ...addedReplicas(change, old, next),
  ];
}
