import type { GenericResource } from '../model/types.js';
import type { GenericDemand } from './demand.js';

/** Free generic resources of a node, by kind: named ones (such as a certain GPU) by value, the others as a count. */
export class GenericResourcePool {
  readonly #counted = new Map<string, number>();
  readonly #named = new Map<string, Set<string>>();
  /**
   * All named resources of the node (a task may still have one that was removed from it), each with 1 less the tasks that have it: there are two while a
   * task takes one over from another that stops.
   */
  readonly #known = new Map<string, Map<string, number>>();

  constructor(resources: readonly GenericResource[]) {
    for (const { NamedResourceSpec: named } of resources) {
      if (!named) continue;
      this.#known.getOrInsertComputed(named.Kind, () => new Map()).set(named.Value, 1);
      this.#named.getOrInsertComputed(named.Kind, () => new Set()).add(named.Value);
    }
    this.add(resources.filter(({ NamedResourceSpec }) => !NamedResourceSpec));
  }

  has(demands: readonly GenericDemand[]): boolean {
    return demands.every(({ kind, count }) => {
      const named = this.#named.get(kind);
      return (named === undefined ? (this.#counted.get(kind) ?? 0) : named.size) >= count;
    });
  }

  /** Whether all of these are free; for named ones exactly those values. */
  hasAll(resources: readonly GenericResource[]): boolean {
    return resources.every(({ NamedResourceSpec: named, DiscreteResourceSpec: discrete }) => {
      if (named) return this.#named.get(named.Kind)?.has(named.Value) === true;
      return discrete === null || (this.#counted.get(discrete.Kind) ?? 0) >= discrete.Value;
    });
  }

  /** Chooses resources that satisfy the demands, and reserves them. The caller must have checked `has`. */
  allocate(demands: readonly GenericDemand[]): GenericResource[] {
    const taken = demands.flatMap(({ kind, count }) => {
      const named = this.#named.get(kind);
      if (named === undefined) return [counted(kind, count)];
      return [...named]
        .sort()
        .slice(0, count)
        .map((value) => namedOne(kind, value));
    });
    this.remove(taken);
    return taken;
  }

  remove(resources: readonly GenericResource[]): void {
    this.#change(resources, -1);
  }

  add(resources: readonly GenericResource[]): void {
    this.#change(resources, 1);
  }

  #change(resources: readonly GenericResource[], sign: 1 | -1): void {
    for (const { NamedResourceSpec: named, DiscreteResourceSpec: discrete } of resources) {
      if (named) {
        const free = this.#known.get(named.Kind)?.get(named.Value);
        if (free === undefined) continue;
        this.#known.get(named.Kind)?.set(named.Value, free + sign);
        if (free + sign > 0) this.#named.get(named.Kind)?.add(named.Value);
        else this.#named.get(named.Kind)?.delete(named.Value);
      } else if (discrete) {
        this.#counted.set(discrete.Kind, (this.#counted.get(discrete.Kind) ?? 0) + sign * discrete.Value);
      }
    }
  }
}

function counted(kind: string, count: number): GenericResource {
  return { NamedResourceSpec: null, DiscreteResourceSpec: { Kind: kind, Value: count } };
}

function namedOne(kind: string, value: string): GenericResource {
  return { NamedResourceSpec: { Kind: kind, Value: value }, DiscreteResourceSpec: null };
}
