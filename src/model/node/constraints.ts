import { BlockList, isIP } from 'node:net';
import { ShoalError } from '../errors.js';
import { recoveryLabels } from '../recovery.js';
import type { Node, TaskSpec } from '../types.js';

/** A parsed placement constraint, such as `node.labels.zone!=west`. */
export interface Constraint {
  key: string;
  operator: '==' | '!=';
  value: string;
}

const operators = ['==', '!='] as const;
const keyPattern = /^[a-z_][a-z0-9\-_.]+$/i;
// As in Docker, without characters that may become operators one day, such as `>`, `<` and `~`.
const valuePattern = /^[a-z0-9:\-_\s.*()?+[\]\\^$|/]+$/i;
const nodeLabels = 'node.labels.';
const engineLabels = 'engine.labels.';

/**
 * Throws `invalid-argument` with Docker's message on a malformed constraint. As in Docker, an unknown key is valid and matches no
 * node.
 */
export function parseConstraints(expressions: readonly string[]): Constraint[] {
  return expressions.map(parseConstraint);
}

function parseConstraint(expression: string): Constraint {
  for (const operator of operators) {
    const at = expression.indexOf(operator);
    if (at < 0) continue;
    const key = expression.slice(0, at).trim();
    const value = expression.slice(at + operator.length).trim();
    if (!keyPattern.test(key)) throw new ShoalError('invalid-argument', `key '${key}' is invalid`);
    if (!valuePattern.test(value)) throw new ShoalError('invalid-argument', `value '${value}' is invalid`);
    return { key, operator, value };
  }
  throw new ShoalError('invalid-argument', `constraint expected one operator from ${operators.join(', ')}`);
}

/** Values are compared case-insensitively, names of labels case-sensitively. */
export function satisfies(node: Node, constraints: readonly Constraint[]): boolean {
  return constraints.every((constraint) => satisfiesOne(node, constraint) || matchesForLostNode(node, constraint));
}

export const constraintText = ({ key, operator, value }: Constraint): string => key + operator + value;

export function matchesForLostNode({ Spec }: Node, constraint: Constraint): boolean {
  return recoveryLabels.matches.read(Spec?.Labels)?.includes(constraintText(constraint)) ?? false;
}

function satisfiesOne(node: Node, constraint: Constraint): boolean {
  const actual = constrainedValue(node, constraint.key);
  if (actual === undefined) return false;
  return constraint.key.toLowerCase() === 'node.ip' ? addressHolds(constraint, actual) : holds(constraint, actual);
}

/** What a constraint with this key is compared with; undefined for an unknown key. */
export function constrainedValue({ ID, Spec, Status, Description }: Node, key: string): string | undefined {
  const lowerKey = key.toLowerCase();
  switch (lowerKey) {
    case 'node.id':
      return ID;
    case 'node.hostname':
      return Description?.Hostname ?? '';
    case 'node.role':
      return Spec?.Role ?? '';
    case 'node.ip':
      return Status?.Addr ?? '';
    case 'node.platform.os':
      return Description?.Platform?.OS ?? '';
    case 'node.platform.arch':
      return Description?.Platform?.Architecture ?? '';
  }
  if (lowerKey.startsWith(nodeLabels)) return labelValue(Spec?.Labels, key.slice(nodeLabels.length));
  if (lowerKey.startsWith(engineLabels)) return labelValue(Description?.Engine?.Labels, key.slice(engineLabels.length));
  return undefined;
}

/** A missing label counts as empty. Names come from users, so inherited properties such as `constructor` must not match. */
export function labelValue(labels: Readonly<Record<string, string>> | undefined, name: string): string {
  return labels !== undefined && Object.hasOwn(labels, name) ? labels[name]! : '';
}

function holds(constraint: Constraint, actual: string): boolean {
  return (constraint.value.toLowerCase() === actual.toLowerCase()) === (constraint.operator === '==');
}

/** The value of `node.ip` is an address or a subnet. Any other matches no node, whatever the operator. */
function addressHolds(constraint: Constraint, actual: string): boolean {
  const subnet = subnetOf(constraint.value);
  if (subnet === undefined) return false;
  const family = isIP(actual);
  const inside = family !== 0 && subnet.check(actual, family === 6 ? 'ipv6' : 'ipv4');
  return inside === (constraint.operator === '==');
}

function subnetOf(text: string): BlockList | undefined {
  const [address = '', prefix, ...rest] = text.split('/');
  const family = isIP(address);
  if (family === 0 || rest.length > 0) return undefined;
  const widest = family === 6 ? 128 : 32;
  if (prefix !== undefined && (!/^\d{1,3}$/.test(prefix) || Number(prefix) > widest)) return undefined;
  const subnet = new BlockList();
  subnet.addSubnet(address, prefix === undefined ? widest : Number(prefix), family === 6 ? 'ipv6' : 'ipv4');
  return subnet;
}

/** Whether a node satisfies constraints that were stored. Expressions that do not parse match no node (the API refuses them). */
export function constraintMatcher(expressions: readonly string[]): (node: Node) => boolean {
  if (expressions.length === 0) return () => true;
  try {
    const parsed = parseConstraints(expressions);
    return (node) => satisfies(node, parsed);
  } catch {
    return () => false;
  }
}

/** The spec's constraints that exclude the node, as they are written. */
export function unmetConstraints(node: Node, spec: TaskSpec | null | undefined): string[] {
  return (spec?.Placement?.Constraints ?? []).filter((constraint) => !constraintMatcher([constraint])(node));
}

/** Those of the nodes that the spec's constraints allow, whatever their state. */
export function nodesSatisfying(nodes: Iterable<Node>, spec: TaskSpec | null | undefined): Node[] {
  return [...nodes].filter(constraintMatcher(spec?.Placement?.Constraints ?? []));
}
