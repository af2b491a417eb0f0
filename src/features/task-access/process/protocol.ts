import { encodeLogFrame, LogFrameDecoder } from '../../../model/encoding/log-frames.js';
import { tryParseJSON } from '../../../model/text.js';

// One upgraded connection carries all of a remote process, in Docker's stream frames (docs/reference/api.md). The end of the input and the exit
// code are messages, so that neither side can take a broken connection for them.

export const processProtocol = 'shoal-process';
/** A `ProcessRequestBody` as base64 of JSON. Not in the URL, which proxies log. */
export const processHeader = 'shoal-process';
/** Of the JSON: in base64 it has to fit the API's limit for headers. */
export const processRequest_bytes_max = 90 * 1024;

/** An empty frame ends the input. */
export const stdinStream = 0;
/** JSON: a `TerminalSize` from the client, a `DaemonMessage` to it. */
export const controlStream = 3;
export const processHeartbeat_ms = 5_000;
export const terminalSize_max = 1_000;
export const processFrame_bytes_max = 1024 * 1024;

export interface TerminalSize {
  columns: number;
  rows: number;
}

export interface ProcessRequestBody {
  Cmd: readonly string[];
  Env: readonly string[];
  User: string;
  WorkingDir: string;
  AttachStdin: boolean;
  /** Undefined: no terminal. */
  Terminal: TerminalSize | undefined;
}

/** With both fields, the command could not be started. */
export type ProcessResult = { exitCode: number; error?: string } | { exitCode?: undefined; error: string };

/** An empty one is a heartbeat; one with a result is the last. */
export type DaemonMessage = { notice?: string; started?: true } & Partial<ProcessResult>;

export const encodeControl = (message: DaemonMessage | TerminalSize): Buffer =>
  encodeLogFrame(controlStream, Buffer.from(JSON.stringify(message)));

export const decodeControl = (payload: Buffer): Record<string, unknown> => Object(tryParseJSON(String(payload)));

export const newFrameDecoder = () =>
  new LogFrameDecoder(
    processFrame_bytes_max,
    (header) => new Error(`malformed frame header ${header.toString('hex')}`),
  );
