import { existsSync } from 'node:fs';
import type { Logger } from 'winston';
import type { MachineTrash } from '../../api/backend.js';
import { ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import type { TrashEntry } from '../../model/types.js';
import type { StateDirectory } from '../state/state-directory.js';
import { StateTrash } from '../state/state-trash.js';
import { ClusterMember } from './cluster-member.js';
import type { CurrentMember } from './current-member.js';
import { joinTimeout_ms } from './join-cluster.js';
import { clusterLivesOn } from './leave-cluster.js';

/** Decides whether the state of a manager that leaves goes to the trash, and makes the node that manager again. */
export class LeftClusters implements MachineTrash {
  readonly states: StateTrash;
  readonly #current: CurrentMember;
  readonly #directory: StateDirectory;

  constructor(current: CurrentMember, directory: StateDirectory, log: Logger) {
    this.#current = current;
    this.#directory = directory;
    this.states = new StateTrash(directory, { clock: current.dependencies.clock, log });
  }

  list(): Promise<TrashEntry[]> {
    return this.states.list();
  }

  purge(id: string): Promise<void> {
    return this.states.purge(id);
  }

  /** For a member that has stopped. Keeps its state, unless one of the other `managers` has it too. Returns whether it did. */
  async keepIfLast(nodeID: string | undefined, managers: readonly string[]): Promise<boolean> {
    const { clock, random } = this.#current.dependencies;
    if (existsSync(this.#directory.raft) && (await clusterLivesOn(this.#directory, managers, clock))) return false;
    try {
      return await this.states.keep(nodeID ?? newID(random));
    } catch (error) {
      this.#current.recordFailure(error); // or the next init would delete the state
      throw error;
    }
  }

  restore(id: string): Promise<string[]> {
    const current = this.#current;
    return current.exclusively(async () => {
      if (current.member !== undefined || current.resumeError !== '') {
        throw new ShoalError(
          'conflict',
          `this node is in another cluster now. To leave that one, which goes to the trash if it has no other manager, and restore the earlier one: "shoal swarm leave --force && shoal trash restore ${id}"`,
        );
      }
      try {
        const state = await this.states.restore(id);
        current.setMember(await ClusterMember.start(current.dependencies, this.#directory, state));
      } catch (error) {
        if (existsSync(this.#directory.nodeFile)) current.recordFailure(error);
        if (current.isLocked) return ['The cluster is locked. To unlock it: "shoal swarm unlock"'];
        throw error;
      }
      return awaitManager(current.member!);
    });
  }
}

/** Resolves with warnings. */
async function awaitManager({ otherManagers, manager }: ClusterMember): Promise<string[]> {
  if (otherManagers.length > 0) {
    return [
      'The cluster waits for its other managers. If they are permanently lost: "shoal swarm init --force-new-cluster"',
    ];
  }
  await manager?.waitUntilReady(joinTimeout_ms);
  return [];
}
