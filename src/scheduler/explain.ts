import { type Explanation, explained, reason } from '../model/reasons/reasons.js';
import type { PlacementFilter } from './filters.js';
import type { Candidate } from './nodes.js';

/** A spec may have any number of constraints, and each of its waiting tasks stores the reasons. */
const reasons_max = 10;
const noNode = explained('no suitable node', reason('no-node', {}));

/** Why no node can take a task, counted by reason, the most frequent first: what Docker writes into the task's error. */
export function explainUnplaced(
  candidates: readonly Candidate[],
  filters: readonly PlacementFilter[],
  runningOn: (candidate: Candidate) => number,
): Explanation {
  const found = failuresOf(candidates, filters, runningOn);
  return found ? { ...found, text: `no suitable node (${found.text})` } : noNode;
}

/** The same for a task that can run on one node only: then Docker gives the reason without a count. */
export function explainForNode(only: Candidate, filters: readonly PlacementFilter[], running: number): Explanation {
  return failuresOf([only], filters, () => running) ?? noNode;
}

function failuresOf(
  candidates: readonly Candidate[],
  filters: readonly PlacementFilter[],
  runningOn: (candidate: Candidate) => number,
): Explanation | undefined {
  const failures = filters.map((filter) => ({ filter, nodes: [] as Candidate['node'][] }));
  for (const candidate of candidates) {
    const running = runningOn(candidate);
    failures.find(({ filter }) => !filter.passes(candidate, running))?.nodes.push(candidate.node);
  }
  const found = failures.filter(({ nodes }) => nodes.length > 0).sort((a, b) => b.nodes.length - a.nodes.length);
  const [main, ...others] = found.flatMap(({ filter, nodes }) => filter.reasons(nodes)).slice(0, reasons_max);
  return main && explained(found.map(({ filter, nodes }) => filter.text(nodes.length)).join('; '), main, ...others);
}
