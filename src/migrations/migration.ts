import type { ClusterInit, OperationInit, Service } from '../model/types.js';
import { Store } from '../store/store.js';
import { encodeTransaction } from '../store/transaction-codec.js';
import type { View } from '../store/view.js';

/**
 * Brings one part of a state that any earlier release has stored into today's form. A step is pure, and changes nothing in a state that it has
 * already migrated. Managers of the previous release apply its changes too, and may go on writing, so the result must be valid for them.
 */
export type MigrationStep = (migration: Migration) => void;

/** The changes of all steps, which become one Raft entry. */
export class Migration {
  readonly operations: OperationInit[] = [];
  /** What the owner may notice, as whole sentences. */
  readonly notes: string[] = [];
  readonly #draft: Store;

  /** `stored`: the state before any step. `time`: RFC 3339. */
  constructor(
    readonly stored: View,
    readonly time: string,
  ) {
    this.#draft = Store.copyOf(stored);
  }

  /** The state with the changes so far. */
  get view(): View {
    return this.#draft;
  }

  /** Throws if the store rejects the operations. Their expected versions are ignored. */
  apply(operations: readonly OperationInit[]): void {
    if (operations.length === 0) return;
    const Operations = operations.map(({ ExpectedVersion: _, ...operation }) => operation);
    const result = this.#draft.apply(this.#draft.index + 1, encodeTransaction({ Time: this.time, Operations }));
    if (!result.ok) throw new Error(`the state cannot be migrated: ${result.message}`);
    this.operations.push(...Operations);
  }

  updateCluster(fields: ClusterInit): void {
    this.apply([{ Action: 'update', Cluster: { ...this.view.cluster(), ...fields } }]);
  }

  /** Stores the value as the owner's choice of a cluster setting. */
  setClusterLabel(name: string, value: string): void {
    const { Spec } = this.view.cluster()!;
    this.updateCluster({ Spec: { ...Spec, Labels: { ...Spec?.Labels, [name]: value } } });
  }

  updateService(service: Service): void {
    this.apply([{ Action: 'update', Service: service }]);
  }
}
