import { requiredLevelOfSpec } from '../model/encoding/field-levels.js';
import { requirementsOfOptions } from '../model/service/container-options/node-requirements.js';
import { requiredEngineMajor } from '../model/service/engine-requirements.js';
import type { TaskSpec } from '../model/types.js';
import { demandOf } from './demand.js';
import {
  exclusionFilters,
  needsEncryption,
  type PlacementFilter,
  type PoolProperties,
  placementFilters,
  requiredVolumePlugins,
} from './filters.js';
import { GrowingHeap } from './heap.js';
import type { Candidate, NodePool } from './nodes.js';
import type { NodeExclusion } from './placement.js';
import { type Spread, SpreadTree } from './spread.js';

/**
 * The nodes that pass the static filters of a spec. Specs with the same requirements share one class, so a batch of many small
 * services checks every node once per class, not once per service.
 */
export class NodeClass {
  readonly candidates: readonly Candidate[];
  readonly #members: ReadonlySet<Candidate>;
  #byTasks: GrowingHeap<Candidate> | undefined;
  readonly #trees = new Map<string, SpreadTree>();

  constructor(nodePool: NodePool, filters: readonly PlacementFilter[]) {
    const staticFilters = filters.filter((filter) => filter.isStatic);
    this.candidates = nodePool.candidates.filter((candidate) =>
      staticFilters.every((filter) => filter.passes(candidate, 0)),
    );
    this.#members = new Set(this.candidates);
  }

  has(candidate: Candidate): boolean {
    return this.#members.has(candidate);
  }

  /** The class's nodes by their number of tasks; shared by all groups, which put back the nodes that they take out. */
  get byTasks(): GrowingHeap<Candidate> {
    this.#byTasks ??= new GrowingHeap(this.candidates, (candidate) => candidate.tasks);
    return this.#byTasks;
  }

  /** The class's nodes as a tree for this spread; shared like `byTasks`. */
  spreadOver({ key, descriptors }: Spread): SpreadTree {
    return this.#trees.getOrInsertComputed(key, () => new SpreadTree(this.candidates, descriptors));
  }
}

/** The node classes of one batch, by `staticRequirementsKey`. */
export class NodeClasses {
  readonly #nodePool: NodePool;
  readonly #classes = new Map<string, NodeClass>();

  constructor(nodePool: NodePool) {
    this.#nodePool = nodePool;
  }

  of(spec: TaskSpec, exclusions: readonly NodeExclusion[] = []): NodeClass {
    const excluded = exclusions.flatMap(({ nodeIDs }) => [...nodeIDs]);
    const key = staticRequirementsKey(spec, this.#nodePool) + excluded.join();
    return this.#classes.getOrInsertComputed(key, () => {
      const filters = [...placementFilters(spec, this.#nodePool), ...exclusionFilters(exclusions)];
      return new NodeClass(this.#nodePool, filters);
    });
  }
}

/** Everything in a spec that static filters depend on, as a key. Specs with the same key share one `NodeClass`. */
export function staticRequirementsKey(
  spec: TaskSpec,
  { encryptedNetworks }: Pick<PoolProperties, 'encryptedNetworks'>,
): string {
  return JSON.stringify([
    spec.Placement?.Constraints ?? [],
    spec.Placement?.Platforms ?? [],
    spec.LogDriver?.Name ?? '',
    requiredVolumePlugins(spec),
    needsEncryption(spec, encryptedNetworks),
    requiredLevelOfSpec(spec),
    requiredEngineMajor(spec),
    requirementsOfOptions(spec).privileged,
    demandOf(spec).gpus !== undefined,
  ]);
}
