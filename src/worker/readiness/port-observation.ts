import type { NodeLimitations } from '../../model/node/node-limitations.js';
import type { Task } from '../../model/types.js';
import type { PortProbe } from './port-probe.js';

/** What the port watches of a node share. */
export class PortObservation {
  /** Whether all managers understand the reports. */
  isEnabled = false;
  readonly #failures = new Map<string, { serviceID: string; cause: string }>();

  constructor(
    readonly probe: PortProbe | undefined,
    private readonly limitations?: Pick<NodeLimitations, 'set'>,
  ) {}

  /** `cause`: why the task's ports cannot be observed; undefined once they can, or need not. */
  recordFailure({ ID, ServiceID: serviceID }: Task, cause: string | undefined): void {
    if (this.#failures.get(ID)?.cause === cause) return;
    if (cause === undefined) this.#failures.delete(ID);
    else this.#failures.set(ID, { serviceID, cause });
    const all = [...this.#failures.values()];
    this.limitations?.set('ports-not-observed', all[0]?.cause, [...new Set(all.map((one) => one.serviceID))].sort());
  }
}
