import { readFile } from 'node:fs/promises';
import { PassThrough, Readable, Writable } from 'node:stream';
import { createClient } from '../../src/cli/base/client/client.js';
import type { ClientTLS } from '../../src/cli/base/client/client-tls.js';
import { localUser } from '../../src/cli/base/client/local-user.js';
import type { CommandContext, OutputStream } from '../../src/cli/base/context.js';
import { runCommandLine } from '../../src/cli/program.js';
import type { FakeDaemon } from './fake-daemon.js';

/** The current time in tests. */
export const now_ms = Date.parse('2026-05-04T12:00:00Z');

export interface CliResult {
  code: number;
  out: string;
  err: string;
}

export interface CliEnvironment {
  env?: Record<string, string>;
  tls?: ClientTLS;
  files?: Record<string, string | Buffer>;
  /** A directory whose files can be read in addition to `files`. */
  folder?: string;
  input?: string;
  /** `input` is typed at a terminal. */
  isTyped?: boolean;
  /** The width of the terminal; undefined when standard output is no terminal. */
  columns?: number;
  /** Where the clock starts, instead of `now_ms`. */
  start_ms?: number;
  /** Called instead of waiting; the clock advances by the delay. */
  onSleep?: (delay_ms: number) => unknown;
  /** Receives a function that simulates Ctrl-C. */
  interrupt?: (press: () => void) => void;
  /** Called with each piece of standard output. */
  onOutput?: (text: string) => void;
}

class Sink extends Writable {
  text = '';
  constructor(private readonly onText: (text: string) => void = () => {}) {
    super();
  }
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString();
    this.onText(chunk.toString());
    done();
  }
}

/** Runs a command line in this process against a fake daemon. */
export async function cli(
  daemon: Pick<FakeDaemon, 'host'>,
  args: readonly string[],
  environment: CliEnvironment = {},
): Promise<CliResult> {
  const out: OutputStream & Sink = new Sink(environment.onOutput);
  const err = new Sink();
  if (environment.columns !== undefined) Object.assign(out, { isTTY: true, columns: environment.columns });
  let elapsed_ms = 0;
  const context = (host: string | undefined): CommandContext => {
    const client = createClient(host ?? daemon.host, environment.tls, {
      accessToken: environment.env?.SHOAL_TOKEN,
      user: localUser(environment.env ?? {}),
    });
    return {
      out,
      err,
      input:
        environment.input === undefined
          ? new PassThrough().end()
          : Object.assign(Readable.from([Buffer.from(environment.input)]), { isTTY: environment.isTyped }),
      env: environment.env ?? {},
      clock: {
        now: () => (environment.start_ms ?? now_ms) + elapsed_ms,
        monotonic: () => elapsed_ms,
        after: () => () => undefined,
      },
      client,
      async readFile(path) {
        const content = environment.files?.[path];
        if (content === undefined && environment.folder !== undefined && path.startsWith(environment.folder))
          return readFile(path);
        if (content === undefined) throw Object.assign(new Error(`no file ${path}`), { code: 'ENOENT' });
        return Buffer.from(content);
      },
      async sleep(delay_ms) {
        elapsed_ms += delay_ms;
        await environment.onSleep?.(delay_ms);
      },
      onInterrupt(call) {
        environment.interrupt?.(call);
        return () => undefined;
      },
      close: () => client.close(),
    };
  };
  const code = await runCommandLine(args, context);
  return { code, out: out.text, err: err.text };
}
