import type { Reason, ReasonInit, Task } from '../types.js';
import type { ReasonCode, ReasonFacts } from './codes.js';

// What waits, is refused or is paused has `Reasons` beside its sentence, the main one first. Programs read the reasons, and only show the sentence.

const nodeIDs_max = 5;

export type FactsOf<Code extends ReasonCode> = Readonly<Record<ReasonFacts[Code], string>>;

/** A status, as stored or as the API shows it. */
export type HasReasons = { readonly Reasons?: readonly ReasonInit[] | undefined } | null | undefined;

const reasonsOf = (status: HasReasons): readonly ReasonInit[] => status?.Reasons ?? [];

/** A sentence for users, and the same as data: at least one reason. */
export interface Explanation {
  readonly text: string;
  readonly reasons: [Reason, ...Reason[]];
}

/** `nodes`: all that it is true of, in any order. */
export function reason<Code extends ReasonCode>(
  Code: Code,
  Facts: FactsOf<Code>,
  nodes: readonly { ID: string }[] = [],
): Reason {
  const NodeIDs = nodes.map(({ ID }) => ID).sort();
  return { Code, Facts, NodeIDs: NodeIDs.slice(0, nodeIDs_max), NodeCount: nodes.length };
}

export function explained(text: string, ...reasons: Explanation['reasons']): Explanation {
  return { text, reasons };
}

/** Asked for each pending task in each plan, where `isDeepStrictEqual` takes almost as long as the rest. */
export function areSameReasons(some: readonly Reason[], others: readonly Reason[]): boolean {
  return some.length === others.length && some.every((one, at) => isSameReason(one, others[at]!));
}

function isSameReason(a: Reason, b: Reason): boolean {
  if (a.Code !== b.Code || a.NodeCount !== b.NodeCount || a.NodeIDs.length !== b.NodeIDs.length) return false;
  for (const name in a.Facts) if (a.Facts[name] !== b.Facts[name]) return false;
  for (const name in b.Facts) if (a.Facts[name] === undefined) return false;
  return a.NodeIDs.every((id, at) => id === b.NodeIDs[at]);
}

/** For what fails with a task. It keeps the task's own reasons, as the task history may not. */
export function taskFailure({ ID, Status }: Task, text: string): Explanation {
  return explained(text, reason('task-failed', { task: ID }), ...(Status?.Reasons ?? []));
}

/** The code of the main reason. A newer build may have written one that this one does not know. */
export function reasonCodeOf(status: HasReasons): ReasonCode | undefined {
  return reasonsOf(status)[0]?.Code as ReasonCode | undefined;
}

/** The facts of the first reason with this code; undefined if there is none. */
export function factsOf<Code extends ReasonCode>(status: HasReasons, code: Code): FactsOf<Code> | undefined {
  const found = reasonsOf(status).find(({ Code }) => Code === code);
  return found && ((found.Facts ?? {}) as FactsOf<Code>);
}

/** The nodes that the first reason with this code lists. They may be fewer than it counts. */
export function nodeIDsOf(status: HasReasons, code: ReasonCode): readonly string[] {
  return reasonsOf(status).find(({ Code }) => Code === code)?.NodeIDs ?? [];
}

export function hasReason(status: HasReasons, ...codes: ReasonCode[]): boolean {
  return codes.some((code) => factsOf(status, code) !== undefined);
}

/** Whether a pending task could start if it did without the data of its volumes. */
export function waitsForData(status: HasReasons): boolean {
  return hasReason(status, 'volume-node', 'volumes-apart', 'volume-missing');
}
