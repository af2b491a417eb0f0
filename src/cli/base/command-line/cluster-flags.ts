import type { CommandContext } from '../context.js';
import type { Flag, FlagValues } from './flag.js';

/** A feature's line in src/features/cluster-flags.ts: flags of `swarm update` that set no label. */
export interface ClusterFlags {
  flags: readonly Flag<unknown>[];
  /** What the request has besides the specification, for the feature's entry in src/features/cluster-writes.ts. */
  requestFields(context: CommandContext, values: FlagValues): Promise<object>;
  /** For flags that need a dialogue: runs in place of `update`, which sends the request `body`, or shows its dry run. */
  wrapUpdate?(context: CommandContext, values: FlagValues, body: object, update: () => Promise<void>): Promise<void>;
}
