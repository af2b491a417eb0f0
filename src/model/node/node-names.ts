import type { Node } from '../types.js';

/** The node's name in messages. */
export function nodeDisplayName({ ID, Description }: Pick<Node, 'ID' | 'Description'>): string {
  return Description?.Hostname || ID;
}

/**
 * Those of the nodes with one name that it means: not the entries that machines have left behind when they joined again. A node that is merely down
 * keeps its name, since any machine may join under it.
 */
export function withoutFormerEntries(named: readonly Node[]): readonly Node[] {
  const current = named.filter(({ SuccessorID }) => !SuccessorID);
  return current.length > 0 ? current : named;
}

/** The node in a suggested command: its ID if the name would not select it. */
export function nodeReference(view: { list(kind: 'Node'): Iterable<Node> }, node: Node): string {
  const name = nodeDisplayName(node);
  const named = [...view.list('Node')].filter((one) => nodeDisplayName(one) === name || one.Spec?.Name === name);
  return named.length === 1 && named[0]!.ID === node.ID && /^\w[\w.-]*$/.test(name) ? name : node.ID;
}

/** The ID itself for a node that was removed. */
export function nodeReferenceByID(view: { list(kind: 'Node'): Iterable<Node> }, id: string): string {
  const node = [...view.list('Node')].find(({ ID }) => ID === id);
  return node ? nodeReference(view, node) : id;
}

const shown_max = 3;

/** The first few names, and how many more there are: `a, b, c and 2 more`. */
export function abbreviatedList(names: readonly string[], max = shown_max): string {
  const shown = names.slice(0, max).join(', ');
  return names.length <= max ? shown : `${shown} and ${names.length - max} more`;
}

/** The same of nodes, sorted and each name once. */
export function abbreviatedNodeList(nodes: readonly Node[]): string {
  return abbreviatedList([...new Set(nodes.map(nodeDisplayName))].sort());
}

/** The ID itself for a node that was removed. */
export function nodeNameByID(view: { get(kind: 'Node', id: string): Node | undefined }, ID: string): string {
  return nodeDisplayName(view.get('Node', ID) ?? { ID, Description: null });
}
