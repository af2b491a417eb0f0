import { timestamp } from '../../../model/async/clock.js';
import { codeOf, messageOf } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import type { Runtime } from '../../../model/runtime.js';
import type { Task, Volume, VolumeChange, VolumeReport } from '../../../model/types.js';
import { isNamedVolume } from '../../../model/volume/storage.js';
import type { Change, Commit, Proposer, View } from '../../../store/view.js';
import { isUnderWay } from '../../volumes/changes.js';
import { hasRun } from '../../volumes/replica-data.js';
import { applyVolumeReport } from '../../volumes/reported-volumes.js';
import { followSavedFiles } from '../../volumes/saved-files.js';
import { validateVolumeReport } from '../sessions/node-input.js';

const operations_max = 500;
const retry_ms = 250;

export interface VolumeReportsOptions extends Pick<Runtime, 'clock' | 'random' | 'log'> {
  store: View;
  proposer: Proposer;
}

/** Keeps the volumes in the store in step with the latest report of each node that has a session with this manager. */
export class VolumeReports {
  readonly #reports = new Map<string, VolumeReport>();
  /** Nodes whose volumes in the store may differ from their reports. */
  readonly #due = new Set<string>();
  #isRunning = false;

  constructor(private readonly options: VolumeReportsOptions) {}

  add(nodeID: string, report: VolumeReport): void {
    this.#reports.set(nodeID, validateVolumeReport(report));
    this.#markDue(nodeID);
  }

  /** The node's session has ended. It reports again in the next one. */
  forget(nodeID: string): void {
    this.#reports.delete(nodeID);
  }

  recordCommit({ changes }: Commit): void {
    if (this.#reports.size > 0) for (const change of changes) this.#recordChange(change);
  }

  #recordChange({ kind, before, after }: Change): void {
    if (kind === 'Volume') this.#markDue(((after ?? before) as Volume).NodeID);
    else if (kind === 'Task' && hasStartedWithVolume(before as Task | undefined, after as Task | undefined))
      this.#markDue((after as Task).NodeID); // the volume has an owner and data now
    else if (kind === 'VolumeChange' && after !== undefined && !isUnderWay(after as VolumeChange)) {
      // Unknown generations of its volumes have waited for its end.
      for (const { Name } of (after as VolumeChange).Volumes)
        for (const { NodeID } of this.options.store.volumesNamed(Name)) this.#markDue(NodeID);
    }
  }

  #markDue(nodeID: string): void {
    if (!this.#reports.has(nodeID)) return;
    this.#due.add(nodeID);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    await new Promise(setImmediate); // not while the store calls its watchers
    for (const nodeID of this.#due) {
      this.#due.delete(nodeID);
      try {
        await this.#commit(nodeID);
      } catch (error) {
        const details = { node: nodeID, code: codeOf(error), reason: messageOf(error) };
        this.options.log.debug('cannot commit the volumes of a node', details);
        this.options.clock.after(retry_ms, () => this.#markDue(nodeID));
      }
    }
    this.#isRunning = false;
  }

  async #commit(nodeID: string): Promise<void> {
    const { store, proposer, clock, random } = this.options;
    const report = this.#reports.get(nodeID);
    if (report === undefined) return;
    const { operations, rest } = followSavedFiles(store, nodeID, report, timestamp(clock));
    if (operations.length > 0) this.#due.add(nodeID);
    else operations.push(...applyVolumeReport(store, nodeID, rest, () => newID(random)));
    if (operations.length === 0) return;
    await proposer.propose({
      Operations: [{ Action: 'check', Kind: 'Node', ID: nodeID }, ...operations.slice(0, operations_max)],
      Origin: 'dispatcher',
      Time: timestamp(clock),
    });
    if (operations.length > operations_max) this.#due.add(nodeID);
  }
}

function hasStartedWithVolume(before: Task | undefined, after: Task | undefined): boolean {
  if (after === undefined || !hasRun(after) || (before !== undefined && hasRun(before))) return false;
  return after.Spec?.ContainerSpec?.Mounts.some(isNamedVolume) ?? false;
}
