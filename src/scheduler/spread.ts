import { labelValue } from '../model/node/constraints.js';
import type { Node, TaskSpec } from '../model/types.js';
import { GrowingHeap } from './heap.js';
import type { Candidate } from './nodes.js';

const nodeLabels = 'node.labels.';
const engineLabels = 'engine.labels.';

/** Reads the value of a spread preference from a node; nodes without the label form one group. */
type Descriptor = (node: Node) => string;

/** The spread preferences of a spec, outermost first. */
export interface Spread {
  /** Equal for specs with the same preferences. */
  key: string;
  descriptors: readonly Descriptor[];
}

/** The spread preferences of a spec; undefined when it has none. Unknown preferences are ignored, as in Docker. */
export function spreadOf(spec: TaskSpec): Spread | undefined {
  const preferences = spec.Placement?.Preferences;
  if (preferences === undefined || preferences.length === 0) return undefined;
  const texts = preferences.map(({ Spread }) => Spread?.SpreadDescriptor ?? '');
  const descriptors = texts.map(descriptorOf).filter((descriptor) => descriptor !== undefined);
  return descriptors.length === 0 ? undefined : { key: texts.join('\n'), descriptors };
}

function descriptorOf(text: string): Descriptor | undefined {
  const lower = text.toLowerCase();
  if (lower.startsWith(nodeLabels) && text.length > nodeLabels.length) {
    const label = text.slice(nodeLabels.length);
    return (node) => labelValue(node.Spec?.Labels, label);
  }
  if (lower.startsWith(engineLabels) && text.length > engineLabels.length) {
    const label = text.slice(engineLabels.length);
    return (node) => labelValue(node.Description?.Engine?.Labels, label);
  }
  return undefined;
}

/** Nodes with the same values for the preferences down to this level. */
export interface Branch {
  readonly parent: Branch | undefined;
  readonly byValue: ReadonlyMap<string, Branch>;
  /** Sub-branches by load; empty at the innermost level. */
  readonly children: GrowingHeap<Branch>;
  /** Nodes by number of tasks; only at the innermost level. */
  readonly nodes: GrowingHeap<Candidate> | undefined;
  readonly members: readonly Candidate[];
  /** Tasks on the branch's nodes when the batch began, plus those placed since through this tree. */
  tasks: number;
}

/** Tasks per node. It breaks ties between branches, so that many small services fill them evenly. */
export function loadOf(branch: Branch): number {
  return branch.tasks / branch.members.length;
}

/**
 * The nodes of a class by the values of spread preferences, level by level. Built once per batch for all services with the same preferences,
 * which put back the items that they take out of its heaps.
 */
export class SpreadTree {
  readonly root: Branch;
  readonly #descriptors: readonly Descriptor[];

  constructor(candidates: readonly Candidate[], descriptors: readonly Descriptor[]) {
    this.#descriptors = descriptors;
    this.root = this.#grow(candidates, 0, undefined);
  }

  /** The branches that a node belongs to, from the root inwards. The node need not be in the class; branches without nodes of the class are left out. */
  pathOf(candidate: Candidate): Branch[] {
    const path = [this.root];
    for (const descriptor of this.#descriptors) {
      const next = path.at(-1)!.byValue.get(descriptor(candidate.node));
      if (next === undefined) break;
      path.push(next);
    }
    return path;
  }

  #grow(members: readonly Candidate[], depth: number, parent: Branch | undefined): Branch {
    const descriptor = this.#descriptors[depth];
    const byValue = new Map<string, Branch>();
    const isInnermost = descriptor === undefined;
    const branch = {
      parent,
      byValue,
      children: new GrowingHeap<Branch>([], loadOf),
      nodes: isInnermost ? new GrowingHeap(members, (candidate) => candidate.tasks) : undefined,
      members,
      tasks: members.reduce((sum, member) => sum + member.tasks, 0),
    };
    if (isInnermost) return branch;
    for (const [value, alike] of Map.groupBy(members, ({ node }) => descriptor(node))) {
      const child = this.#grow(alike, depth + 1, branch);
      byValue.set(value, child);
      branch.children.push(child);
    }
    return branch;
  }
}
