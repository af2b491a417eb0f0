import { complete } from '../../model/encoding/codec.js';
import type { OperationInit } from '../../model/types.js';
import type { ObjectKind, ObjectTypes } from '../../store/kinds.js';
import type { View } from '../../store/view.js';

/** The whole state before a change, and with it. */
export interface DataChange {
  before: View;
  after: View;
}

/** Data that a change deletes, leaves behind, replaces by something empty, or drops from backups. */
export interface DataLoss {
  /** By name. */
  services: readonly string[];
  message: string;
  /** How to avoid it, as a clause. Only a loss that its owner has not asked for has one, and stops the change. */
  remedy?: string | undefined;
}

const changedKinds = ['Service', 'Node', 'Cluster', 'VolumeChange'] as const;

/** The state as users have asked for it, before any task has followed. Unlike a copy of the store, it costs only what has changed. */
export function viewAfter(view: View, operations: readonly OperationInit[]): View {
  const written = new Map<ObjectKind, Map<string, unknown>>();
  for (const operation of operations) {
    const kind = changedKinds.find((one) => operation[one] || operation.Kind === one);
    if (kind === undefined || operation.Action === 'check') continue;
    const object = operation[kind] ? complete(kind, operation[kind]) : undefined;
    written.getOrInsertComputed(kind, () => new Map()).set(object?.ID || operation.ID || '', object);
  }
  const own = <K extends ObjectKind>(kind: K) =>
    written.get(kind) as Map<string, ObjectTypes[K] | undefined> | undefined;
  const added = <K extends ObjectKind>(kind: K) => [...(own(kind)?.values() ?? [])].filter((one) => one !== undefined);
  const list: View['list'] = (kind) =>
    own(kind) ? [...[...view.list(kind)].filter(({ ID }) => !own(kind)!.has(ID)), ...added(kind)] : view.list(kind);
  return {
    index: view.index + 1,
    get: (kind, id) => (own(kind)?.has(id) ? own(kind)!.get(id) : view.get(kind, id)),
    byName(kind, name) {
      const known = view.byName(kind, name);
      return known && !own(kind)?.has(known.ID) ? known : added(kind).find(({ Spec }) => Spec?.Name === name);
    },
    list,
    count: (kind) => (own(kind) ? [...list(kind)].length : view.count(kind)),
    cluster: () => added('Cluster')[0] ?? view.cluster(),
    tasksOfService: (id) => view.tasksOfService(id),
    tasksOfNode: (id) => view.tasksOfNode(id),
    allocationOf: (id) => view.allocationOf(id),
    volumeOn: (id, name) => view.volumeOn(id, name),
    volumesOfNode: (id) => view.volumesOfNode(id),
    volumesNamed: (name) => view.volumesNamed(name),
  };
}
