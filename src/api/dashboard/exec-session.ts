import type http from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import { ShoalError } from '../../model/errors.js';
import { type Connect, failureMessage, getJSON, openRequest, waitForResponse } from '../engine/engine-request.js';
import { EngineWatch } from '../engine/engine-watch.js';

/** How long a shell has to end after its terminal was hung up, before it is killed. */
const hangUpTimeout_ms = 2_000;
/** Between two looks at a process whose terminal is closed already. */
const poll_ms = 200;
const hangUpAttempts = 30;
/** A short answer of the engine: an exec's id, or an error. */
const answerMax_bytes = 64 * 1024;

/** Marks the processes of one terminal, all of which inherit it. */
const markVariable = 'SHOAL_SHELL';

export interface TerminalSize {
  columns: number;
  rows: number;
}

/** A process with a terminal in a container, and what goes through that terminal. */
export class ExecSession {
  /** As last requested. */
  size: TerminalSize;

  private constructor(
    private readonly options: StartOptions,
    private readonly id: string,
    readonly stream: Duplex,
  ) {
    this.size = options.size;
  }

  /** Starts `command`. Throws the engine's error if the container does not run; a command that does not exist ends at once instead. */
  static async start(options: StartOptions) {
    const { connect, container, mark, command, size } = options;
    const creating = post(connect, `/containers/${container}/exec`, {
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      Tty: true,
      ConsoleSize: [size.rows, size.columns],
      Env: ['TERM=xterm-256color', `${markVariable}=${mark}`],
      Cmd: command,
    });
    const created = (await new EngineWatch(connect, options.clock, options.nodeID).waitFor(creating)) as { Id: string };
    const stream = await attach(connect, created.Id);
    return new ExecSession(options, created.Id, stream);
  }

  /** Tells the process how large its terminal is. That it ended meanwhile is no error. */
  async resize(size: TerminalSize): Promise<void> {
    this.size = size;
    const { columns, rows } = size;
    await post(this.options.connect, `/exec/${this.id}/resize?h=${rows}&w=${columns}`).catch(() => undefined);
  }

  /** Of a process that has ended; undefined if the engine does not know. */
  async exitCode(): Promise<number | undefined> {
    const { body } = await getJSON(this.options.connect, `/exec/${this.id}/json`);
    const code = (body as { ExitCode?: unknown }).ExitCode;
    return typeof code === 'number' ? code : undefined;
  }

  /** Whether the process runs: also without its terminal, when only the connection to the engine has broken. */
  private async isRunning(): Promise<boolean> {
    const { body } = await getJSON(this.options.connect, `/exec/${this.id}/json`);
    return (body as { Running?: unknown }).Running === true;
  }

  /**
   * Ends the process and what it started, as closing a terminal does. Engines do not: they let an exec run on when its client has gone, and have no
   * request that ends it. A busy engine may drop any of these requests, so they are repeated until the process has ended. Throws if it has not in time.
   */
  async hangUp(): Promise<void> {
    this.stream.resume();
    const ended = new Promise<void>((resolve) => this.stream.once('close', resolve).once('end', resolve));
    try {
      for (let attempt = 0; attempt < hangUpAttempts; attempt++) {
        const isRunning = await this.isRunning().catch(() => true);
        if (!isRunning) return;
        // Some shells ignore the first one while a program runs.
        await this.signal(attempt === 0 ? 'HUP' : 'KILL').catch(() => undefined);
        await this.#waitFor(ended);
      }
      throw new ShoalError('unavailable', 'the engine does not end it');
    } finally {
      this.stream.destroy();
    }
  }

  /** Resolves with the promise, or after the time that a process has to end. */
  #waitFor(ended: Promise<void>): Promise<void> {
    const isOver = this.stream.readableEnded || this.stream.destroyed;
    return waitAtMost(this.options.clock, isOver ? poll_ms : hangUpTimeout_ms, (end) => ended.then(end));
  }

  /** Signals all processes that have the mark, by the shell's own commands alone: an image may have no others. */
  private async signal(name: 'HUP' | 'KILL'): Promise<void> {
    const script = `for p in /proc/[0-9]*; do
while IFS= read -r v || [ -n "$v" ]; do
case "$v" in *${markVariable}=${this.options.mark}*) kill -${name} "\${p#/proc/}"; break;; esac
done < "$p/environ"
done 2>/dev/null`;
    const created = (await post(this.options.connect, `/containers/${this.options.container}/exec`, {
      Cmd: ['sh', '-c', script],
    })) as { Id: string };
    await post(this.options.connect, `/exec/${created.Id}/start`, { Detach: true });
  }
}

interface StartOptions {
  connect: Connect;
  clock: Clock;
  /** Of the engine. */
  nodeID: string;
  container: string;
  /** Unique among the container's terminals; letters and digits. */
  mark: string;
  command: readonly string[];
  size: TerminalSize;
}

async function attach(connect: Connect, id: string): Promise<Duplex> {
  const text = JSON.stringify({ Detach: false, Tty: true });
  const request = await openRequest(connect, {
    method: 'POST',
    path: `/exec/${id}/start`,
    headers: { ...jsonHeaders(text), Connection: 'Upgrade', Upgrade: 'tcp' },
    mayUpgrade: true,
  });
  const answered = waitForResponse(request);
  answered.catch(() => undefined); // of an upgrade it never comes
  const upgraded = new Promise<Duplex>((resolve) => {
    request.once('upgrade', (_answer: http.IncomingMessage, stream: Duplex, head: Buffer) => {
      if (head.length > 0) stream.unshift(head);
      resolve(stream);
    });
  });
  request.end(text);
  return Promise.race([upgraded, answered.then(rejectResponse)]);
}

async function rejectResponse(answer: http.IncomingMessage): Promise<never> {
  throw engineError(answer, await readText(answer));
}

/** Sends a short request; resolves with its JSON answer, if it has one. Throws what the engine says of a failure. */
async function post(connect: Connect, path: string, body?: object): Promise<unknown> {
  const text = body === undefined ? '' : JSON.stringify(body);
  const request = await openRequest(connect, { method: 'POST', path, headers: jsonHeaders(text) });
  const answered = waitForResponse(request);
  request.end(text);
  const answer = await answered;
  const received = await readText(answer);
  if ((answer.statusCode ?? 500) >= 300) throw engineError(answer, received);
  return received.startsWith('{') ? JSON.parse(received) : undefined;
}

function jsonHeaders(text: string): http.OutgoingHttpHeaders {
  return { 'Content-Type': 'application/json', 'Content-Length': Buffer.byteLength(text) };
}

async function readText(answer: http.IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    if (text.length < answerMax_bytes) text += chunk.toString('utf8');
  }
  return text;
}

function engineError(answer: http.IncomingMessage, text: string): ShoalError {
  return new ShoalError('unavailable', failureMessage(answer, text));
}
