import type { LabelledPorts } from '../../model/service/http-backends.js';
import type { Cluster, ProbeRequest, Reason, Service, ServiceSpec } from '../../model/types.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';

/** How a replica can go on whose volume on that node is lost. Stored with its task, so it must not change with the time. */
export type RecoveryAdviser = (replica: Replica, source: string, nodeID: string) => string | undefined;

/** A typical request that arrives at a routed port. */
export type RequestFinder = (service: Service, port: number) => ProbeRequest | undefined;

/** A feature's line in src/features/planning.ts: pure functions, which supply facts and never plan a task. */
export interface FeaturePlanning {
  /** Ports of the service's tasks that get traffic without being published. */
  routedPorts?(service: Service, cluster: Cluster | undefined): LabelledPorts;
  /** For one plan. */
  recoveryAdviser?(view: View): RecoveryAdviser;
  /** For one plan. */
  visitorRequests?(view: View): RequestFinder;
  blocksRollback?(view: View, service: Service, previous: ServiceSpec): boolean;
  /** The fields that the feature decides, of a service whose failed update is rolled back now. */
  afterRollback?(service: Service, now_ms: number, reasons: readonly Reason[]): Partial<Service>;
}
