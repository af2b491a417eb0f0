import { retryOnConflict } from '../manager/replicated-store/optimistic-updates.js';
import type { ReplicatedStore } from '../manager/replicated-store/replicated-store.js';
import { timestamp } from '../model/async/clock.js';
import { previousLevel } from '../model/feature-level.js';
import type { Runtime } from '../model/runtime.js';
import type { Cluster, TransactionInit } from '../model/types.js';
import type { View } from '../store/view.js';
import { mayNeedMigration, planMigration } from './plan-migration.js';

export interface MigratingOptions {
  /** Throws if the state that this manager first finds must stay as it is. It can then neither read nor write it. */
  checkMigration?: ((view: View) => void) | undefined;
}

/**
 * Migrates the state before this manager first reads or writes it. Controllers plan after an empty entry, and a node's session begins with one, so
 * neither sees the old form. Whichever manager is upgraded first does this: it need not lead.
 */
export class MigratingStore implements ReplicatedStore {
  readonly #store: ReplicatedStore;
  readonly #view: View;
  readonly #runtime: Pick<Runtime, 'clock' | 'log'> & MigratingOptions;
  /** The cluster object as of the last migration. A manager of the previous release can change the settings again. */
  #migrated: Cluster | undefined;
  #running: Promise<void> | undefined;

  constructor(store: ReplicatedStore, view: View, runtime: Pick<Runtime, 'clock' | 'log'> & MigratingOptions) {
    this.#store = store;
    this.#view = view;
    this.#runtime = runtime;
  }

  async propose(transaction: TransactionInit, term?: number): Promise<{ index: number }> {
    if (this.#isUnchecked) await this.#migrateOnce();
    return this.#store.propose(transaction, term);
  }

  async read(): Promise<View> {
    if (this.#isUnchecked) await this.#migrateOnce();
    return this.#store.read();
  }

  /** Without a cluster object, the log may not have been replayed yet. */
  get #isUnchecked(): boolean {
    const cluster = this.#view.cluster();
    return cluster === undefined || (cluster !== this.#migrated && mayNeedMigration(this.#view));
  }

  #migrateOnce(): Promise<void> {
    this.#running ??= retryOnConflict(() => this.#migrate()).finally(() => (this.#running = undefined));
    return this.#running;
  }

  async #migrate(): Promise<void> {
    const { clock, log, checkMigration } = this.#runtime;
    const view = await this.#store.read();
    if (!mayNeedMigration(view)) return;
    if (this.#migrated === undefined) checkMigration?.(view);
    const migration = planMigration(view, timestamp(clock), previousLevel);
    if (migration.operations.length > 0) {
      for (const transaction of migration.transactions()) await this.#store.propose(transaction);
      log.info('state migrated', { changes: migration.operations.length });
      for (const note of migration.notes) log.warn('the upgrade has changed the cluster', { note });
    }
    this.#migrated = view.cluster();
  }
}
