import type { Reason, ReasonInit, Task } from '../types.js';
import type { ReasonCode, ReasonFacts } from './codes.js';

// What waits, is refused or is paused has `Reasons` beside its sentence, the main one first. Programs read the reasons, and only show the sentence.
// What an older build wrote has none, and none is stored before feature level 4: every reader needs an answer for that.

export type FactsOf<Code extends ReasonCode> = Readonly<Record<ReasonFacts[Code], string>>;

/** A status, as stored or as the API shows it. */
export type HasReasons = { readonly Reasons?: readonly ReasonInit[] | undefined } | null | undefined;

/** A sentence for users, and the same as data. */
export interface Explanation {
  readonly text: string;
  readonly reasons: Reason[];
}

const nodeIDs_max = 5;

/** `nodes`: all that it is true of, in any order. */
export function reason<Code extends ReasonCode>(
  Code: Code,
  Facts: FactsOf<Code>,
  nodes: readonly { ID: string }[] = [],
): Reason {
  const NodeIDs = nodes.map(({ ID }) => ID).sort();
  return { Code, Facts, NodeIDs: NodeIDs.slice(0, nodeIDs_max), NodeCount: nodes.length };
}

export function explained(text: string, ...reasons: Reason[]): Explanation {
  return { text, reasons };
}

/** For what fails with a task. It keeps the task's own reasons, as the task history may not. */
export function taskFailure({ ID, Status }: Task, text: string): Explanation {
  return explained(text, reason('task-failed', { task: ID }), ...(Status?.Reasons ?? []));
}

/** The code of the main reason. A newer build may have written one that this one does not know. */
export function reasonCodeOf(status: HasReasons): ReasonCode | undefined {
  return status?.Reasons?.[0]?.Code as ReasonCode | undefined;
}

/** The facts of the first reason with this code; undefined if there is none. */
export function factsOf<Code extends ReasonCode>(status: HasReasons, code: Code): FactsOf<Code> | undefined {
  const found = status?.Reasons?.find(({ Code }) => Code === code);
  return found && ((found.Facts ?? {}) as FactsOf<Code>);
}

export function hasReason(status: HasReasons, ...codes: ReasonCode[]): boolean {
  return codes.some((code) => factsOf(status, code) !== undefined);
}

/** Whether a pending task could start if it did without the data of its volumes. */
export function waitsForData(status: HasReasons): boolean {
  return hasReason(status, 'volume-node', 'volumes-apart', 'volume-missing');
}
