import { ShoalError } from '../model/errors.js';

/** A mistake in a compose file, or in a file that it names. */
export class ComposeError extends ShoalError {
  constructor(message: string, options?: { cause?: unknown }) {
    super('invalid-argument', message, options);
  }
}
