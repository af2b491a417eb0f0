import type { Explanation } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import type { Task } from '../../model/types.js';
import type { Engine } from '../engine/engine.js';

/** A feature's line in src/features/node.ts: the agent creates one when it starts. */
export type NodeFeatureClass = new (engine: Engine, runtime: Runtime) => NodeFeature;

/** What a feature does on a node, around its tasks. */
export interface NodeFeature {
  /** The task is assigned to this node. */
  add?(task: Task): void;
  remove?(taskID: string): void;
  /** The task's container was inspected: lists of the engine show from now on whether it has started. */
  recordInspected?(taskID: string): void;
  /** Whether the task's container may start now. If not, `onWait` is told why, and it resolves once it is worth asking again. */
  admits?(task: Task, signal: AbortSignal, onWait: (why: Explanation) => void): Promise<boolean>;
}
