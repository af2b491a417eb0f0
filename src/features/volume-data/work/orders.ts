import { isDeepStrictEqual } from 'node:util';
import type {
  DispatcherContext,
  DispatcherFeature,
  FeatureSession,
} from '../../../manager/dispatcher/dispatcher-feature.js';
import { truncate } from '../../../manager/dispatcher/sessions/node-input.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { repositoryDirectories } from '../../../manager/volumes/repository-directories.js';
import { timestamp } from '../../../model/async/clock.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type {
  FromNode,
  VolumeOrdersInit,
  VolumeWork,
  VolumeWorkReport,
  VolumeWorkStatus,
  WorkState,
  WorkStep,
} from '../../../model/types.js';
import type { Commit } from '../../../store/view.js';
import { accessFor } from '../backups/access.js';
import { awaitsWorkerKey } from '../backups/passwords/worker-keys.js';
import { listedFiles_max, output_max } from '../machine/backup-machine.js';
import { withCurrentAliases } from '../mounts/aliased-volumes.js';
import { hasWorkEnded } from './states.js';

/** More than a node sends. */
const snapshots_max = 1_000;

/** A status becomes an entry of Raft's log, whatever its node has sent. */
function bounded(status: VolumeWorkStatus): VolumeWorkStatus {
  const { State, Err, Step, Warning, Snapshots } = status;
  const texts = {
    State: truncate(State) as WorkState,
    Err: truncate(Err),
    Step: truncate(Step) as WorkStep,
    Warning: truncate(Warning),
    ImageError: truncate(status.ImageError),
    OversizedVolume: truncate(status.OversizedVolume),
  };
  const Expired = status.Expired.slice(0, snapshots_max);
  const findings = { Damage: truncate(status.Damage), Output: status.Output.slice(-output_max) };
  const Files = status.Files.slice(0, listedFiles_max);
  return { ...status, ...texts, ...findings, Snapshots: Snapshots.slice(-snapshots_max), Expired, Files };
}

/** Tells nodes their work with volumes, and stores what they report of it, on any manager. */
export class VolumeWorkExchange implements DispatcherFeature {
  /** By id of a work whose status is being written: the newest one. */
  readonly #newest = new Map<string, VolumeWorkStatus>();

  constructor(private readonly options: DispatcherContext) {}

  sessionOpened({ nodeID }: FeatureSession): void {
    this.#sendOrders(nodeID);
  }

  receive({ nodeID }: FeatureSession, { VolumeWorkReport }: FromNode): void {
    if (VolumeWorkReport) void this.#record(nodeID, VolumeWorkReport);
  }

  ordersOf(nodeID: string): VolumeOrdersInit {
    const { store } = this.options;
    const own = [...store.list('VolumeWork')].filter(
      (work) =>
        [work.NodeID, work.PeerNodeID].includes(nodeID) && !hasWorkEnded(work.Status) && !awaitsWorkerKey(store, work),
    );
    return {
      Repositories: own.length === 0 ? [] : repositoryDirectories(store),
      Orders: own.map((Work) => {
        const peer = store.get('Node', Work.PeerNodeID);
        const Access = Work.NodeID === nodeID ? accessFor(store, Work) : null;
        return {
          Work: withCurrentAliases(store, Work),
          PeerAddr: peer?.Status?.ClusterAddr ?? '',
          PeerName: peer ? nodeDisplayName(peer) : '',
          Access,
        };
      }),
    };
  }

  recordCommit({ changes }: Commit): void {
    const works = changes
      .filter(({ kind }) => kind === 'VolumeWork')
      .map(({ before, after }) => (after ?? before) as VolumeWork);
    for (const id of new Set(works.flatMap(({ NodeID, PeerNodeID }) => [NodeID, PeerNodeID]))) this.#sendOrders(id);
  }

  #sendOrders(nodeID: string): void {
    this.options.sessionOf(nodeID)?.send({ VolumeOrders: this.ordersOf(nodeID) });
  }

  /** What is not stored is reported again, as nodes see their statuses in their orders. */
  async #record(nodeID: string, { WorkID, Status }: VolumeWorkReport): Promise<void> {
    if (Status === null || this.options.store.get('VolumeWork', WorkID)?.NodeID !== nodeID) return;
    const isWriting = this.#newest.has(WorkID);
    this.#newest.set(WorkID, bounded(Status));
    if (isWriting) return;
    try {
      for (let written: unknown; written !== this.#newest.get(WorkID);) {
        const status = this.#newest.get(WorkID)!;
        await retryOnConflict(() => this.#write(WorkID, status));
        written = status;
      }
    } catch (error) {
      this.options.log.debug('the status of work with volumes was not stored', { work: WorkID, error });
    } finally {
      this.#newest.delete(WorkID);
    }
  }

  async #write(workID: string, Status: VolumeWorkStatus): Promise<void> {
    const { store, proposer, clock } = this.options;
    const work = store.get('VolumeWork', workID);
    if (work === undefined || hasWorkEnded(work.Status) || isDeepStrictEqual(work.Status, Status)) return;
    const Operations = [updateIfUnchanged('VolumeWork', { ...work, Status })];
    await proposer.propose({ Operations, Origin: 'dispatcher', Time: timestamp(clock) });
  }
}
