import { isDeepStrictEqual } from 'node:util';
import { constraintMatcher } from '../../../model/node/constraints.js';
import { comparableTaskSpec } from '../../../model/service/comparable-spec.js';
import { lacksHttpPort } from '../../../model/service/http-backends.js';
import type { Node, Service, Task, TaskSpec } from '../../../model/types.js';
import type { ClusterNodes } from '../placement/cluster-nodes.js';

type Difference = 'none' | 'placement' | 'other';

/**
 * Compares tasks with the service's present spec, to tell which ones have to be replaced. Tasks with the same SpecVersion share their spec,
 * so each version is compared once a plan.
 */
export class SpecMatch {
  readonly #service: Service;
  readonly #template: TaskSpec;
  readonly #nodes: ClusterNodes;
  readonly #differences = new Map<number, Difference>();
  /** The constraints of each spec are parsed once a plan, and checked once for each node. */
  readonly #matchers = new Map<TaskSpec, { matches: (node: Node) => boolean; known: Map<string, boolean> }>();

  readonly #awaitsCanaries: (task: Task) => boolean;

  constructor(service: Service, template: TaskSpec, nodes: ClusterNodes, awaitsCanaries = (_: Task) => false) {
    this.#awaitsCanaries = awaitsCanaries;
    this.#service = service;
    this.#template = template;
    this.#nodes = nodes;
  }

  /** Whether the task need not be replaced for its spec, or for a port of an HTTP route, now. */
  isUpToDate(task: Task): boolean {
    return (this.hasPresentSpec(task) && !lacksHttpPort(task)) || this.#awaitsCanaries(task);
  }

  /**
   * If only the placement differs, a task has the present spec for as long as its node satisfies
   * the new constraints (swarmkit orchestrator/task.go IsTaskDirty); a task without a node has not, as it has to be placed by them.
   */
  hasPresentSpec(task: Task): boolean {
    if (task.SpecVersion === this.#service.SpecVersion) return true;
    const difference = this.#differenceOf(task);
    if (difference === 'none') return true;
    return difference === 'placement' && task.NodeID !== '' && this.#satisfies(this.#template, task);
  }

  /**
   * Whether the task's node satisfies its constraints: the labels of nodes can change while tasks run. On a paused node tasks always stay, as
   * in Docker (swarmkit constraint_enforcer.go).
   */
  mayKeepNode(task: Task): boolean {
    if (this.#satisfies(this.hasPresentSpec(task) ? this.#template : task.Spec, task)) return true;
    return this.#nodes.get(task.NodeID)?.Spec?.Availability === 'pause';
  }

  #differenceOf(task: Task): Difference {
    return this.#differences.getOrInsertComputed(task.SpecVersion, () =>
      differenceBetween(task.Spec!, this.#template, this.#service.Spec?.TaskTemplate?.LogDriver == null),
    );
  }

  #satisfies(spec: TaskSpec | null, task: Task): boolean {
    const constraints = spec?.Placement?.Constraints ?? [];
    if (spec === null || constraints.length === 0) return true;
    const matcher = this.#matchers.getOrInsertComputed(spec, () => ({
      matches: constraintMatcher(constraints),
      known: new Map(),
    }));
    return matcher.known.getOrInsertComputed(task.NodeID, () => {
      const node = this.#nodes.get(task.NodeID);
      return node === undefined || matcher.matches(node);
    });
  }
}

export function differenceBetween(actual: TaskSpec, wanted: TaskSpec, anyLogDriver: boolean): Difference {
  const LogDriver = anyLogDriver ? null : wanted.LogDriver; // the cluster's default applies to new tasks only
  const expected = { ...wanted, LogDriver };
  const found = anyLogDriver ? { ...actual, LogDriver } : actual;
  if (isDeepStrictEqual(found, expected)) return 'none';
  const { Placement: before, ...one } = comparableTaskSpec(found);
  const { Placement: after, ...other } = comparableTaskSpec(expected);
  if (!isDeepStrictEqual(one, other)) return 'other';
  return isDeepStrictEqual(before, after) ? 'none' : 'placement';
}
