import type { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { maskOutput, OutputTail } from '../../../model/access/mask-output.js';
import type { Clock } from '../../../model/async/clock.js';
import { pause } from '../../../model/async/pause.js';
import { LogFrameDecoder, stdoutStream } from '../../../model/encoding/log-frames.js';
import { ShoalError } from '../../../model/errors.js';
import { currentLabels, labelNames } from '../../../worker/container/labels.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import { isRefusedAsPaused } from '../../../worker/engine/run-command.js';
import { noShellText } from '../backups/shell-syntax.js';
import { stopExec } from './stop-exec.js';

const frame_bytes_max = 16 * 1024 * 1024;
const complaint_bytes_max = 500;
/** More than `maskOutput` keeps of a line. */
const lineLength_max = 16_384;
const errorLines_max = 10;
const pausedRetry_ms = 100;
/** Not within names, such as that of a table in a progress message. */
const errorWords =
  /(?<![\w./"`-])(?:err|error|fatal|panic|failed|denied|refused|noauth|wrongpass|not found|no such|cannot|can't|could not|unable to)(?![\w/"`-]|\.\w)/i;
const errorLines = (text: string) => text.split('\n').filter((line) => errorWords.test(line));

/**
 * Two seconds after a command's end the engine drops what it could not pass on, and still reports success. That can only happen when its buffer
 * of a megabyte is full, so between so much and a few times as much then arrives after the stall.
 */
const stall = { ms: 1_500, followedBy_bytes: { min: 900_000, max: 6_000_000 }, lookEvery_ms: 200 };

export interface CommandRun {
  taskID: string;
  command: readonly string[];
  /** Of the task and of the command. */
  secrets: readonly string[];
  stopsOnAbort?: boolean;
  signal: AbortSignal;
  /** Returns a promise if no more should be written before that resolves. */
  write(data: Buffer): Promise<void> | undefined;
}

/** Runs a command in a task's container. Resolves only if it has succeeded, and printed something, and all of that was written; with its error messages. */
export async function readCommandOutput(engine: EngineAccess, clock: Clock, run: CommandRun): Promise<string> {
  const filters = JSON.stringify({ label: [labelNames.taskID] });
  type Listed = { Id: string; Names: string[]; Labels: Record<string, string> };
  const running = await engine.request<Listed[]>('a list', 'GET', '/containers/json', {
    query: { filters },
  });
  const container = running.find(({ Labels, Names }) => currentLabels(Labels, Names)[labelNames.taskID] === run.taskID);
  if (container === undefined) throw new ShoalError('unavailable', 'the task for the backup command does not run');
  const { Id, socket } = await startCommand(engine, clock, container.Id, run);
  type Exec = { Running: boolean; ExitCode: number | null; Pid: number };
  const inspect = () => engine.request<Exec>('an exec', 'GET', `/exec/${Id}/json`);
  const output = await copyOutput(socket, clock, run).catch(async (error) => {
    const { Running, Pid } = await inspect();
    if (Running && run.stopsOnAbort) await stopExec(clock, container.Id, Pid);
    throw error;
  });
  const { Running, ExitCode } = await inspect();

  const mask = (text: string) => maskOutput(text, run.secrets);
  const failure = (what: string, said = mask(output.complaint).trim().slice(-complaint_bytes_max)) =>
    new ShoalError('unavailable', `the backup command ${what}${said === '' ? '' : `: ${said}`}`);
  if (Running || ExitCode === null) throw failure('lost its connection to the engine');
  // The engine says in the place of the output why a command did not start.
  const unstarted = /^OCI runtime exec failed.*/.exec(output.beginning)?.[0];
  if (ExitCode !== 0)
    throw failure(`exited with code ${ExitCode}`, unstarted && mask(unstarted).slice(0, complaint_bytes_max));
  if (output.bytes === 0) throw failure('printed nothing; it must write the data to its standard output');
  if (output.mayBeCut) throw failure('ended while this node stalled, so the end of its output may be lost', '');
  // Some programs, such as redis-cli, print an error in the place of the data, and succeed.
  const misuse = run.command.some((word) => /^(?:&&|\d?>>?(?:[/&]\S+)?)$/.test(word)) ? [noShellText] : [];
  const inOutput = output.bytes <= complaint_bytes_max ? [...misuse, ...errorLines(output.beginning)] : [];
  return [...output.errors, ...inOutput].map(mask).join('; ').slice(0, complaint_bytes_max);
}

/** Waits while the container is paused, as it is for a moment in each round of a standby copy. */
async function startCommand(engine: EngineAccess, clock: Clock, containerID: string, { command, signal }: CommandRun) {
  const body = { Cmd: command, AttachStdout: true, AttachStderr: true };
  for (;;) {
    signal.throwIfAborted();
    try {
      const { Id } = await engine.request<{ Id: string }>('an exec', 'POST', `/containers/${containerID}/exec`, {
        body,
      });
      return {
        Id,
        socket: await engine.hijack('an exec', `/exec/${Id}/start`, { body: { Detach: false, Tty: false } }),
      };
    } catch (error) {
      if (!isRefusedAsPaused((error as Error).cause ?? error)) throw error;
    }
    await pause(clock, pausedRetry_ms, signal);
  }
}

async function copyOutput(socket: Socket, clock: Clock, { signal, write }: CommandRun) {
  const malformed = () => new ShoalError('unavailable', 'the engine sent the output of a command in an unknown format');
  const decoder = new LogFrameDecoder(frame_bytes_max, malformed);
  let [bytes, beginning, complaint] = [0, '', new OutputTail()];
  let [errors, openLine] = [[] as string[], ''];
  /** How much had arrived before each. */
  const stalls: number[] = [];
  // Not the monotonic time, which leaves out the stalls of a daemon.
  let [read_ms, isReading] = [clock.now(), true];
  const noteReading = () => {
    if (clock.now() - read_ms > stall.ms) stalls.push(bytes);
    read_ms = clock.now();
  };
  const look = () => {
    if (isReading) noteReading();
    stopLooking = clock.after(stall.lookEvery_ms, look);
  };
  let stopLooking = clock.after(stall.lookEvery_ms, look);
  try {
    for await (const chunk of addAbortSignal(signal, socket)) {
      noteReading();
      for (const { stream, payload } of decoder.push(chunk)) {
        if (stream !== stdoutStream) {
          complaint.add(payload);
          const text = openLine + payload.toString();
          const end = text.lastIndexOf('\n') + 1;
          errors = [...errors, ...errorLines(text.slice(0, end))].slice(0, errorLines_max);
          openLine = text.slice(end, end + lineLength_max);
          continue;
        }
        if (bytes === 0) beginning = payload.toString('utf8', 0, lineLength_max);
        bytes += payload.length;
        isReading = false;
        await write(payload);
        isReading = true;
      }
    }
  } finally {
    stopLooking();
  }
  const { min, max } = stall.followedBy_bytes;
  const mayBeCut = stalls.some((before) => bytes - before >= min && bytes - before <= max);
  errors.push(...errorLines(openLine));
  return { bytes, beginning, errors, complaint: complaint.unmasked, mayBeCut };
}
