import { isDeepStrictEqual } from 'node:util';
import { encode } from '../model/encoding/codec.js';
import type { ClusterInit, Operation, OperationInit, Service, TransactionInit } from '../model/types.js';
import { Store } from '../store/store.js';
import { carriedObject } from '../store/transaction.js';
import { encodeTransaction } from '../store/transaction-codec.js';
import type { View } from '../store/view.js';

/**
 * Brings one part of a state that any earlier release has stored into today's form. A step is pure, and changes nothing in a state that it has
 * already migrated. Managers of the previous release apply its changes too, and may go on writing, so the result must be valid for them.
 */
export type MigrationStep = (migration: Migration) => void;

/** Half of what Raft accepts. */
const entry_bytes_max = 8 * 1024 * 1024;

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
    this.#draft.applyOrThrow({ Time: this.time, Operations }, 'the state cannot be migrated');
    this.operations.push(...Operations);
  }

  updateCluster(fields: ClusterInit): void {
    const Cluster = { ...this.view.cluster(), ...fields };
    const [before, after] = [this.view.cluster()!, Cluster].map((one) => encode('Cluster', one));
    if (!isDeepStrictEqual(before, after)) this.apply([{ Action: 'update', Cluster }]);
  }

  /** Stores the value as the owner's choice of a cluster setting. */
  setClusterLabel(name: string, value: string): void {
    const { Spec } = this.view.cluster()!;
    this.updateCluster({ Spec: { ...Spec, Labels: { ...Spec?.Labels, [name]: value } } });
  }

  updateService(service: Service): void {
    this.apply([{ Action: 'update', Service: service }]);
  }

  /** One entry, unless the changes are too large for that. The cluster comes last then, so that an interrupted migration begins again. */
  transactions(): TransactionInit[] {
    const whole = this.transaction();
    if (encodeTransaction(whole).length <= entry_bytes_max) return [whole];
    const { Origin, Time, Operations = [] } = whole;
    const isOfCluster = ({ Cluster, Kind }: OperationInit) => Boolean(Cluster) || Kind === 'Cluster';
    const byObject = Map.groupBy(
      Operations.filter((one) => !isOfCluster(one)),
      (one) => carriedObject(one as Operation)?.id ?? one.ID,
    );
    return [
      ...Array.from(byObject.values(), (ofObject) => ({ Origin, Time, Operations: ofObject })),
      { ...whole, Operations: Operations.filter(isOfCluster) },
    ];
  }

  /** The store rejects it if an object that it writes has changed since `stored`. The notes become an event. */
  transaction(): TransactionInit {
    const checks = this.operations.flatMap((operation): OperationInit[] => {
      const { kind, id } = carriedObject(operation as Operation) ?? {};
      const stored = kind && operation.Action === 'update' && this.stored.get(kind, id!);
      return stored ? [{ Action: 'check', Kind: kind, ID: id, ExpectedVersion: stored.Version?.Index ?? 0 }] : [];
    });
    const Activity = {
      ID: `migration-${this.stored.index}`,
      Type: 'cluster',
      Action: 'migrate',
      ObjectID: this.stored.cluster()!.ID,
      Attributes: { message: this.notes.join('\n') },
    };
    const Operations = [...checks, ...this.operations];
    return { Origin: 'migration', Time: this.time, Operations, ...(this.notes.length > 0 && { Activity }) };
  }
}
