import type { Logger } from 'winston';
import type { Clock } from './async/clock.js';
import type { Metrics } from './metrics/metrics.js';
import type { NodeLimitations } from './node/node-limitations.js';
import type { Random } from './random.js';

/** External dependencies of the parts of a process, passed together so that a test or a simulation can replace them all. */
export interface Runtime {
  clock: Clock;
  random: Random;
  log: Logger;
  /** Without it, nothing is counted. */
  metrics?: Metrics | undefined;
  /** Without it, nobody learns what the node cannot do. */
  limitations?: NodeLimitations | undefined;
}

/** The same for a part of the process, which its log messages name. */
export function runtimeOf({ clock, random, log, metrics, limitations }: Runtime, part: string): Runtime {
  return { clock, random, log: log.child({ part }), metrics, limitations };
}
