import { Readable, Writable } from 'node:stream';
import { systemClock } from '../../model/async/clock.js';
import { type Client, createClient } from './client/client.js';
import type { CommandContext } from './context.js';
import { CliError } from './errors.js';

/** The first two words of commands that only read: their output follows from the arguments and the cluster alone. */
const readingCommand = /^(?:__names \S+|(?:config|network|node|secret|service|stack) (?:inspect|list|ls|ps|services))$/;
/** Larger answers would occupy the daemon for longer than some 10 ms. */
const response_bytes_max = 1024 * 1024;

/** See runCommandLine in program.ts. */
export type CommandLineRunner = (args: readonly string[], contextFor: () => CommandContext) => Promise<number>;

class TextSink extends Writable {
  text = '';
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString('utf8');
    done();
  }
}

/**
 * Runs a command line that only reads within the daemon, whose API is served at `host`. Resolves with its output. Undefined if the command must run in a
 * process of its own: it may write, its output is large, or anything fails.
 */
export async function answerCommand(
  runCommandLine: CommandLineRunner,
  args: readonly string[],
  host: string,
): Promise<string | undefined> {
  if (!readingCommand.test(args.slice(0, 2).join(' '))) return undefined;
  let isComplete = true;
  const refuse = (): never => {
    isComplete = false;
    throw new CliError('not possible within the daemon');
  };
  const client = createClient(host, undefined, { response_bytes_max });
  const reader: Client = {
    host,
    // Some commands leave out what they cannot read.
    get: (path, call) =>
      client.get<never>(path, call).catch((error) => {
        isComplete = false;
        throw error;
      }),
    post: async () => refuse(),
    delete: async () => refuse(),
    stream: async () => refuse(),
    upgrade: async () => refuse(),
    connect: async () => refuse(),
    close: () => client.close(),
  };
  const out = new TextSink();
  const err = new TextSink();
  const context: CommandContext = {
    out,
    err,
    input: Readable.from([]),
    env: {},
    clock: systemClock,
    client: reader,
    readFile: async () => refuse(),
    sleep: async () => refuse(),
    onInterrupt: refuse,
    close: reader.close,
  };
  const code = await runCommandLine(args, () => context);
  return code === 0 && isComplete && err.text === '' ? out.text : undefined;
}
