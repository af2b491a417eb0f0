import type { Runtime } from '../../model/runtime.js';
import type { ManagerPeersClient } from '../../model/types.js';
import type { IdentityOf } from '../../security/identity.js';
import type { Store } from '../../store/store.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';
import type { Leadership, ManagerAddress } from './publishing/managers.js';

export interface DispatcherOptions extends Runtime {
  /** Node id of this manager. */
  self: string;
  store: Store;
  proposer: ReplicatedStore;
  leadership(): Leadership;
  identityOf: IdentityOf;
  connectPeer(manager: ManagerAddress): ManagerPeersClient;
  /** Called with the time of a manager that led when it told it, in milliseconds since 1970. */
  onTime(time_ms: number, nodeID: string): void;
}
