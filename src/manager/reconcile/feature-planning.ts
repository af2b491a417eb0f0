import type { LabelledPorts } from '../../model/service/http-backends.js';
import type { Cluster, Reason, Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** A feature's line in src/features/planning.ts: pure functions, which supply facts and never plan a task. */
export interface FeaturePlanning {
  /** Ports of the service's tasks that get traffic without being published. */
  routedPorts?(service: Service, cluster: Cluster | undefined): LabelledPorts;
  blocksRollback?(view: View, service: Service, previous: ServiceSpec): boolean;
  /** The feature's own fields of a service whose failed update is rolled back now. */
  afterRollback?(service: Service, now_ms: number, reasons: readonly Reason[]): Partial<Service>;
}
