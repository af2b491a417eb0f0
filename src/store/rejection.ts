import { ShoalError } from '../model/errors.js';
import type { ApplyResult, Mentions } from './view.js';

export type Rejection = Omit<Extract<ApplyResult, { ok: false }>, 'ok' | 'operation'>;

/** Thrown by an operation that cannot be applied; becomes the result of its transaction. */
export class TransactionRejected extends Error {
  constructor(readonly rejection: Rejection) {
    super(rejection.message);
  }
}

export const reject = (code: Rejection['code'], message: string, mentions?: Mentions): never => {
  throw new TransactionRejected({ code, message, ...(mentions && { mentions }) });
};

/** A rejection, for whoever has proposed the transaction. */
export class RejectionError extends ShoalError {
  readonly mentions: Mentions | undefined;

  constructor({ code, message, mentions }: Rejection) {
    super(code, message);
    this.mentions = mentions;
  }
}
