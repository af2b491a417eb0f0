import type { NodeLimitations } from '../../model/node/node-limitations.js';
import { TaskLimitation } from '../../model/node/task-limitation.js';
import type { PortProbe } from './port-probe.js';

/** What the port watches of a node share. */
export class PortObservation {
  /** The tasks whose ports cannot be observed. */
  readonly unobserved: TaskLimitation;

  constructor(
    readonly probe: PortProbe | undefined,
    limitations?: Pick<NodeLimitations, 'set'>,
  ) {
    this.unobserved = new TaskLimitation('ports-not-observed', limitations);
  }
}
