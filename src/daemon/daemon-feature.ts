import type { Logger } from 'winston';
import type { OutsideAccess } from '../manager/controllers/controller.js';
import type { ManagerFacts } from '../manager/status/cluster-problems.js';
import type { HostEntrance, HostEntranceOptions } from '../network/http-entrance.js';
import type { ServiceHost } from '../security/identity.js';
import type { Proposer, View } from '../store/view.js';
import type { EngineAccess } from '../worker/engine/engine-requests.js';
import type { DaemonOptions } from './options.js';

/** A feature's line in src/features/daemon.ts. */
export interface DaemonFeature {
  /** Called once for the process, in a cluster or not. Throws to keep the daemon from starting. */
  start?(daemon: {
    options: DaemonOptions;
    engine: EngineAccess;
    apiSocket: string | undefined;
    log: Logger;
  }): StartedFeature;
  /** Implements this part of a worker's data path. At most one feature does. */
  createHttpEntrance?(options: HostEntranceOptions): HostEntrance;
  /** What only this manager knows, after each check of its scheduled backups. Never rejects. */
  recordManagerFacts?(
    manager: Proposer & { view: View },
    nodeID: string,
    facts: ManagerFacts,
    now_ms: number,
  ): Promise<void>;
}

export interface StartedFeature {
  outside?: OutsideAccess;
  /** Adds RPC services whose state outlives a worker. Called for each new cluster port. */
  serve?(clusterPort: ServiceHost): void;
}
