import type { Reason } from './types.js';

/** The codes of errors that users and other nodes get, with the HTTP status of the API's answer. */
export const errorCodes = {
  'invalid-argument': 400,
  unauthorized: 401,
  forbidden: 403,
  'node-removed': 403, // for a node that was removed from the cluster: it stops its tasks
  'not-found': 404,
  'not-a-manager': 503, // Docker: "This node is not a swarm manager…" is 503 on services, tasks, nodes
  locked: 503,
  'no-leader': 503,
  overloaded: 503,
  'already-in-swarm': 503,
  'out-of-sequence': 500, // Docker answers a version conflict with 500 "… update out of sequence"
  'name-conflict': 409,
  conflict: 409,
  'in-use': 400,
  'failed-precondition': 400, // so Docker answers swarmkit's FailedPrecondition
  'too-many-requests': 429,
  'not-supported': 501,
  'unknown-method': 503, // another node lacks an RPC method: its version is too old, or its daemon is still starting
  unavailable: 503,
  internal: 500,
} as const;

export type ErrorCode = keyof typeof errorCodes;

/** An expected failure. `message` is for the user: what was wrong, where, and what is allowed. */
export class ShoalError extends Error {
  readonly code: ErrorCode;
  /** Where a program needs to know more than the code. They do not pass from node to node. */
  readonly reasons: Reason[];

  constructor(code: ErrorCode, message: string, options?: { cause?: unknown; reason?: Reason | Reason[] }) {
    super(message, options);
    this.name = 'ShoalError';
    this.code = code;
    this.reasons = [options?.reason ?? []].flat();
  }

  /** HTTP status of the REST answer. */
  get status(): number {
    return errorCodes[this.code];
  }
}

/** Docker's whole answer to an update of an outdated version: clients compare it to decide whether to retry. */
export const outOfSequenceText = 'rpc error: code = Unknown desc = update out of sequence';

export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** The code of an expected failure; of any other error `internal`. */
export function codeOf(thrown: unknown): ErrorCode {
  return thrown instanceof ShoalError ? thrown.code : 'internal';
}
