import assert from 'node:assert/strict';
import { PassThrough, Writable } from 'node:stream';
import type { Caller } from '../../../../src/api/access/caller.js';
import { type Client, queryString, type RequestOptions } from '../../../../src/cli/base/client/client.js';
import type { CommandContext } from '../../../../src/cli/base/context.js';
import { DaemonError } from '../../../../src/cli/base/errors.js';
import { runCommandLine } from '../../../../src/cli/program.js';
import { withExactIntegers, withRoundedIntegers } from '../../../../src/model/encoding/int64.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { newID } from '../../../../src/model/ids.js';
import { processClock, type World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import { callApi } from './api-calls.js';

/** Longer than the daemon waits for a leader. */
const answer_ms_max = 60_000;
export const composeFile = '/compose.yml';

export interface CommandResult {
  code: number;
  /** Standard output and error. */
  output: string;
}

/**
 * One run of the real `shoal` command against a simulated manager. Simulated time passes only while the command waits for an answer or sleeps, one
 * thing after the other: what takes real time, as loading its modules does, changes nothing.
 */
export class SimulatedCommand {
  private readonly waits: (() => Promise<void>)[] = [];
  private onWait = () => {};
  private onInterrupt = () => {};
  private output = '';
  private readonly headers: Record<string, string> = {};
  private readonly requestID: string;

  constructor(
    private readonly world: World,
    private readonly host: Host,
    private readonly composeText: string,
    private readonly token?: Caller,
  ) {
    this.requestID = newID(world.random);
  }

  async run(args: readonly string[]): Promise<CommandResult> {
    const context = this.context();
    let code: number | undefined;
    const end = runCommandLine(args, () => context).then((result) => (code = result));
    while (code === undefined) {
      const wait = this.waits.shift();
      if (wait === undefined) await Promise.race([end, new Promise<void>((resolve) => (this.onWait = resolve))]);
      else await wait();
    }
    return { code, output: this.output };
  }

  /** Presses Ctrl-C if the command has printed this. */
  interruptIfShown(text: RegExp): void {
    if (text.test(this.output)) this.onInterrupt();
  }

  private inSimulatedTime<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.waits.push(async () => {
        let isDone = false;
        const result = work();
        const note = () => (isDone = true);
        result.then(note, note);
        await this.world.run(this.world.now_ms + answer_ms_max, () => isDone);
        assert.ok(isDone, 'a request got no answer');
        result.then(resolve, reject);
      });
      this.onWait();
    });
  }

  private async request<T>(method: string, path: string, { query, body, headers }: RequestOptions = {}): Promise<T> {
    // The only thing that the command draws by itself.
    if (body instanceof Object && 'RequestID' in body) body = { ...body, RequestID: this.requestID };
    const sent = { ...this.headers };
    for (const [name, value] of Object.entries(headers ?? {})) sent[name.toLowerCase()] = String(value);
    const call = () =>
      callApi(this.world, this.host, method, path + queryString(query), withExactIntegers(body), sent, this.token);
    try {
      return withRoundedIntegers(await this.inSimulatedTime(call)) as T;
    } catch (thrown) {
      if (!(thrown instanceof ShoalError)) throw thrown;
      throw Object.assign(new DaemonError(thrown.status, thrown.message, thrown.message), {
        code: thrown.code,
        Reasons: thrown.reasons,
      });
    }
  }

  private context(): CommandContext {
    const noStream = () => Promise.reject(new DaemonError(501, '', 'the simulation has no streams'));
    const client: Client = {
      host: `simulated://${this.host.name}`,
      setHeader: (name, value) => void Object.assign(this.headers, { [name.toLowerCase()]: value }),
      get: (path, call) => this.request('GET', path, call),
      post: (path, call) => this.request('POST', path, call),
      delete: (path, call) => this.request('DELETE', path, call),
      stream: noStream,
      upgrade: noStream,
      connect: noStream,
      close: () => {},
    };
    const out = new Writable({
      write: (chunk, _encoding, done) => {
        this.output += chunk;
        done();
      },
    });
    return {
      out,
      err: out,
      input: new PassThrough().end(),
      env: {},
      clock: processClock(this.world, 1, () => true),
      client,
      readFile: async (path) => {
        if (path !== composeFile) throw Object.assign(new Error(`no file ${path}`), { code: 'ENOENT' });
        return Buffer.from(this.composeText);
      },
      sleep: (delay_ms) => this.inSimulatedTime(() => this.world.sleep(delay_ms)),
      onInterrupt: (listener) => {
        this.onInterrupt = listener;
        return () => (this.onInterrupt = () => {});
      },
      close: () => {},
    };
  }
}
