import type { Runtime } from '../../model/runtime.js';
import type { LeaseAnswerInit, LeaseRequest, ManagerPeersClient } from '../../model/types.js';
import type { IdentityOf } from '../../security/identity.js';
import type { Store } from '../../store/store.js';
import type { Proposer } from '../../store/view.js';
import type { Leadership, ManagerAddress } from './publishing/managers.js';

export interface DispatcherOptions extends Runtime {
  /** Node id of this manager. */
  self: string;
  store: Store;
  proposer: Proposer;
  leadership(): Leadership;
  identityOf: IdentityOf;
  leases?: { answer(nodeID: string, request: LeaseRequest): Promise<LeaseAnswerInit> };
  connectPeer(manager: ManagerAddress): ManagerPeersClient;
  /** Called with the time of a manager that led when it told it, in milliseconds since 1970. */
  onTime(time_ms: number, nodeID: string): void;
}
