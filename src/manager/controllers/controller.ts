import type { Duplex } from 'node:stream';
import type { AcmeSteps } from '../../model/certificates/acme-steps.js';
import type { Random } from '../../model/random.js';
import type { OperationInit, TransactionInit } from '../../model/types.js';
import type { AskWeb, RegistryWay } from '../../model/web-request.js';
import type { Member, RaftStatus } from '../../raft/node.js';
import type { Change, View } from '../../store/view.js';
import type { NodeImageNames, SpareNodes } from '../images/image-offers.js';
import type { LoadSource } from '../usage/service-load.js';

/** What controllers reach outside the cluster. A dry run has none of it, and a simulation its own. */
export interface OutsideAccess {
  acme?: AcmeSteps | undefined;
  askWeb?: AskWeb | undefined;
  reachRegistry?: ((registry: string) => Promise<RegistryWay>) | undefined;
  /** Starts the program that runs git. Resolves with its standard input and output; it ends when that is destroyed. */
  startGit?: (() => Promise<Duplex>) | undefined;
}

export interface ControllerInputs extends OutsideAccess {
  /** Undefined: the members of the Raft group must not change now. */
  raftStatus: () => RaftStatus | undefined;
  /** For a dry run: a state that needs no plan, so that only later changes are planned. */
  upToDate?: View;
  /** Undefined in a dry run. */
  load?: LoadSource;
  /** The index of the store up to which all nodes have applied the routes. Undefined in a dry run. */
  appliedRoutesIndex?: () => number;
  /** Undefined in a dry run. */
  images?: NodeImageNames;
  /** Undefined in a dry run. */
  spareNodes?: SpareNodes;
  /** For waits that no change of the time of day may shorten. Undefined in a dry run. */
  monotonic_ms?: () => number;
  /** The highest feature level that this manager supports: lower ones are for simulations of mixed versions. */
  newestLevel?: number | undefined;
}

/** A feature's line in src/features/controllers.ts. Undefined: it has nothing to do with these inputs. */
export type FeatureController = (inputs: ControllerInputs) => Controller | undefined;

/**
 * Keeps one part of the cluster in its desired state: compares the replicated state with that, and returns the changes. `ControllerRunner`
 * calls it on the leader and carries out its plans.
 */
export interface Controller {
  /** While it is due, it plans before the others, which depend on what it records. */
  readonly isUrgent?: boolean;
  /** Names it in the log. */
  readonly name: string;
  /** It always asks to be woken again. A dry run jumps ahead to the next wake-up of every other controller, and ends when there is none. */
  readonly isPeriodic?: boolean;

  /** Whether a change may call for another plan. It is called for every change once, so that a controller can note which part to plan anew. */
  concerns(change: Change, view: View): boolean;

  /**
   * What to do next, without I/O, clock or chance of its own. A controller may also read its inputs (Raft's status, measured load) and what it has
   * noted since it was created. A new leader has none of that, so what must not be lost belongs in the replicated state. `now`: milliseconds since 1970.
   */
  plan(view: View, now: number, random: Random): ControllerPlan;

  /**
   * The last plan failed or was not carried out completely, and must be made again. `isFaulty`: the state has not changed since, so the same plan
   * would be rejected again. Returns whether there is something else to plan at once.
   */
  planFailed?(isFaulty: boolean): boolean;
}

export interface ControllerPlan {
  /** Entries of Raft's log, proposed one after the other until one is rejected. */
  transactions: readonly TransactionInit[];
  /** Carried out only while all managers are connected with builds that support this feature level. */
  featureLevel?: number;
  /** Made after the transactions. */
  groupChange?: RaftGroupChange | undefined;
  /** When to plan again even if nothing changes, in milliseconds since 1970; at once if that is not in the future. */
  wakeAt?: number | undefined;
  /** Logged once all of it is done. */
  outcome?: { message: string; details?: Readonly<Record<string, unknown>> };
  /** What an operator should know. A message is logged once, and again only after a plan without it. */
  notes?: readonly OperatorNote[];
  /** The services that the plan is for; undefined: all, or none. */
  services?: ReadonlySet<string> | undefined;
}

/** The operations as one transaction, or none if there are no operations. `now`: milliseconds since 1970. */
export function transactionsOf(Origin: string, now: number, Operations: OperationInit[]): TransactionInit[] {
  return Operations.length === 0 ? [] : [{ Origin, Time: new Date(now).toISOString(), Operations }];
}

/** A change of which managers take part in Raft, or of which one leads. */
export type RaftGroupChange =
  | { action: 'add-member'; member: Member }
  | { action: 'remove-member'; member: Member }
  | { action: 'transfer-leadership'; to: number };

export interface OperatorNote {
  level: 'info' | 'warn';
  message: string;
}
