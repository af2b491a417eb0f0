import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { DeadlineTimer } from '../../model/async/deadline-timer.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { complete } from '../../model/encoding/codec.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { clusterEntryName, trashExpiryOf } from '../../model/trash.js';
import type { TrashEntry } from '../../model/types.js';
import { reserveName } from '../../raft/log/reserve.js';
import { syncDirectory } from '../../security/storage/atomic-file.js';
import { type NodeState, StateDirectory } from './state-directory.js';

/** The clock may be set, or the machine suspended, while a timer runs. */
const expiryCheck_ms_max = 3_600_000;

interface KeptState {
  nodeID: string;
  removedAt: string;
  directory: StateDirectory;
}

/**
 * While files are on their way in either direction, node.json is in the state directory and the keys are not. So after a crash the node reports an
 * error, no `swarm init` deletes the rest, and another `swarm leave` completes the entry.
 */
const filesOf = ({ certificates, raft, uploads, nodeFile }: StateDirectory) => [certificates, raft, uploads, nodeFile];

/**
 * The states of clusters that ended when this node left them. Each is a state directory of its own, `trash/MILLISECONDS-NODE`. The files are
 * only renamed, so they need no space, and stay encrypted as they were.
 */
export class StateTrash {
  readonly #directory: StateDirectory;
  readonly #runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly #changes = new SerialQueue();
  readonly #timer: DeadlineTimer;

  constructor(directory: StateDirectory, runtime: Pick<Runtime, 'clock' | 'log'>) {
    this.#directory = directory;
    this.#runtime = runtime;
    this.#timer = new DeadlineTimer(runtime.clock, () => void this.expire());
  }

  list(): Promise<TrashEntry[]> {
    return this.#changes.run(async () => Promise.all((await this.#states()).map(entryOf)));
  }

  /** Moves the node's state here, if it has that of a manager. Returns whether it had. */
  keep(nodeID: string): Promise<boolean> {
    return this.#changes.run(async () => {
      const begun = await this.#find(nodeID);
      if (begun === undefined && !existsSync(this.#directory.raft)) return false;
      await rm(join(this.#directory.raft, reserveName), { force: true }); // makes room for a directory on a full disk
      const path = begun?.directory.path ?? join(this.#directory.trash, `${this.#runtime.clock.now()}-${nodeID}`);
      await mkdir(path, { recursive: true, mode: 0o700 });
      await syncDirectory(this.#directory.trash);
      await moveFiles(filesOf(this.#directory), path);
      this.#timer.callWithin(expiryCheck_ms_max);
      return true;
    });
  }

  /** Makes an entry the node's state again. The node must be in no cluster. Throws before it changes anything if the entry's node.json is unusable. */
  restore(id: string): Promise<NodeState> {
    return this.#changes.run(async () => {
      const directory = (await this.#find(id))?.directory;
      const state = await directory?.load();
      if (!directory || !state) throw new ShoalError('not-found', `the trash has no complete state of node ${id}`);
      await this.#directory.clear(); // files of an interrupted init or join
      await moveFiles(filesOf(directory).reverse(), this.#directory.path);
      await rm(directory.path, { recursive: true, force: true });
      return state;
    });
  }

  purge(id: string): Promise<void> {
    return this.#changes.run(async () => {
      const kept = await this.#find(id);
      if (kept) await rm(kept.directory.path, { recursive: true, force: true });
    });
  }

  /** Deletes the entries that have expired, and from now on the others when they do. Never rejects. */
  async expire(): Promise<void> {
    const { clock, log } = this.#runtime;
    try {
      for (const { nodeID, removedAt } of await this.#states()) {
        const left_ms = Date.parse(trashExpiryOf(removedAt)) - clock.now();
        if (left_ms > 0) this.#timer.callWithin(Math.min(left_ms, expiryCheck_ms_max));
        else await this.purge(nodeID);
      }
    } catch (error) {
      log.warn('an expired cluster state was not deleted from the trash', { reason: messageOf(error) });
      this.#timer.callWithin(expiryCheck_ms_max);
    }
  }

  stop(): void {
    this.#timer.stop();
  }

  async #find(id: string): Promise<KeptState | undefined> {
    return (await this.#states()).find(({ nodeID }) => nodeID === id);
  }

  async #states(): Promise<KeptState[]> {
    const { trash } = this.#directory;
    return (existsSync(trash) ? await readdir(trash) : []).flatMap((name) => {
      const [, time_ms, nodeID] = /^(\d{1,15})-(\w+)$/.exec(name) ?? [];
      if (nodeID === undefined) return [];
      const removedAt = new Date(Number(time_ms)).toISOString();
      return { nodeID, removedAt, directory: new StateDirectory(join(trash, name)) };
    });
  }
}

/** In order and durably. What an interrupted move has brought to the target already is not replaced. */
async function moveFiles(paths: readonly string[], target: string): Promise<void> {
  for (const path of paths) {
    const moved = join(target, basename(path));
    if (!existsSync(path) || existsSync(moved)) continue;
    await rename(path, moved);
    await syncDirectory(target);
  }
}

async function entryOf({ nodeID, removedAt, directory }: KeptState): Promise<TrashEntry> {
  const files = (await readdir(directory.path, { recursive: true, withFileTypes: true })).filter((one) => one.isFile());
  const sizes = await Promise.all(files.map(({ parentPath, name }) => stat(join(parentPath, name))));
  return complete('TrashEntry', {
    ID: nodeID,
    Name: clusterEntryName,
    Kind: 'cluster',
    SizeBytes: sizes.reduce((sum, { size }) => sum + size, 0),
    RemovedAt: removedAt,
    ExpiresAt: trashExpiryOf(removedAt),
  });
}
