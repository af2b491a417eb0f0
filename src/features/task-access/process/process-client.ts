import { type Duplex, PassThrough } from 'node:stream';
import { ShoalError } from '../../../model/errors.js';
import { type TerminalSize, terminalSize_max } from './protocol.js';

/** What a client asks to run. */
export interface ProcessRequest {
  /** Empty: the default. */
  command: readonly string[];
  env: readonly string[];
  user: string;
  workdir: string;
  /** Undefined: no terminal. */
  size: TerminalSize | undefined;
  hasInput: boolean;
}

/** The daemon's end of the connection to a command line or a browser. */
export abstract class ProcessClient {
  /** Ends only when the client says so, and not when it is gone. */
  readonly input = new PassThrough();
  /** The latest, if the client has changed it. */
  size: TerminalSize | undefined;
  onResize = () => {};
  readonly #gone = new AbortController();
  /** Aborted when the client has disconnected, or its access has ended. */
  readonly gone = this.#gone.signal;

  constructor(readonly connection: Duplex) {
    connection.once('close', () => this.#gone.abort());
  }

  abstract sendOutput(stream: number, bytes: Buffer): void;
  /** A line for the user that is no output of the process. */
  notice(_text: string): void {}
  /** From now on, keys belong to the process. */
  announceStart(): void {}

  /** Ignores what is no size. */
  protected resize(message: unknown): void {
    if (!isTerminalSize(message)) return;
    this.size = message;
    this.onResize();
  }
}

function isTerminalSize(value: unknown): value is TerminalSize {
  const { columns, rows } = Object(value);
  return [columns, rows].every((count) => Number.isInteger(count) && count > 0 && count <= terminalSize_max);
}

export function requireTerminalSize(value: unknown): TerminalSize {
  if (isTerminalSize(value)) return value;
  throw new ShoalError('invalid-argument', `columns and rows must be integers from 1 to ${terminalSize_max}`);
}
