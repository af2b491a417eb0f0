import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { Duplex, type Readable } from 'node:stream';
import { noRemoteCommand } from './ssh-address.js';

/** The end of what ssh and the remote command wrote on standard error says why they failed. */
const errorText_bytes_max = 2_000;
/** How long that is awaited once ssh has ended: the process for a jump host may keep the pipe open as long as the login lasts. */
export const lastWords_ms = 1_000;
const responseHead_bytes_max = 16 * 1024;
/** An ordinary login has ended by then, so that a server's legal notice is not printed with every command. */
const quietLogin_ms = 3_000;

/** For an `ssh` that runs a command. `showsBanner`: its standard error also has what the server says before the login. */
export const commandOptions = (showsBanner: boolean) => [
  ...['-T', ...noRemoteCommand],
  ...['-o', `LogLevel=${showsBanner ? 'INFO' : 'ERROR'}`],
];

/** Shows the standard error of a login that waits: Tailscale SSH asks there to open a link. Returns the function to call once the login has ended. */
export function showWhileWaiting(stderr: Readable, show: (text: string) => void): () => void {
  let held: string | undefined = '';
  const take = (chunk: Buffer | string) => {
    if (held === undefined) show(String(chunk));
    else held += chunk;
  };
  const timer = setTimeout(() => {
    if (held) show(held);
    held = undefined;
  }, quietLogin_ms);
  stderr.on('data', take);
  return () => {
    clearTimeout(timer);
    stderr.off('data', take);
  };
}

/** `ssh` has ended, or was ended, before the API answered. */
export class SSHFailure extends Error {
  /** 255: ssh itself failed. Otherwise that of the remote command; null if there is none. */
  constructor(
    readonly exitCode: number | null,
    message: string,
  ) {
    super(message);
  }
}

/** The input and output of one `ssh` process, as a connection that `node:http` can use. */
export class SSHStream extends Duplex {
  readonly #ssh: ChildProcessWithoutNullStreams;
  #errorText = '';
  #idleTimer: NodeJS.Timeout | undefined;

  constructor(sshArguments: readonly string[]) {
    super();
    this.#ssh = spawn('ssh', sshArguments);
    this.#ssh.stdin.on('error', () => {}); // ssh has ended, and so will its output
    this.#ssh.stderr.on('data', (chunk: Buffer) => {
      this.#errorText = (this.#errorText + chunk.toString()).slice(-errorText_bytes_max);
    });
  }

  /** Resolves with the headers of the API's answer to a ping, after which the stream is free for requests. Rejects with `SSHFailure`. */
  async open(onNotice?: (text: string) => void): Promise<string> {
    const { stdin, stdout, stderr } = this.#ssh;
    const stopShowing = onNotice && showWhileWaiting(stderr, onNotice);
    const head = await new Promise<string>((resolve, reject) => {
      let received = '';
      const read = (chunk: Buffer) => {
        received += chunk.toString('latin1');
        if (!'HTTP/'.startsWith(received.slice(0, 5)) || received.length > responseHead_bytes_max) {
          const text = JSON.stringify(received.slice(0, 80));
          reject(new SSHFailure(null, `the login prints ${text}; a shell must print nothing when it runs a command`));
        } else if (received.includes('\r\n\r\n')) {
          stdout.off('data', read).pause();
          resolve(received);
        }
      };
      stdout.on('data', read);
      this.#ssh.on('error', (error: NodeJS.ErrnoException) => {
        reject(new SSHFailure(null, error.code === 'ENOENT' ? 'the program ssh is not installed' : error.message));
      });
      const fail = (code: number | null) =>
        reject(new SSHFailure(code, this.#errorText.replaceAll('\r', '').trim() || 'ssh ended without a message'));
      this.#ssh.on('close', fail).on('exit', (code) => setTimeout(fail, lastWords_ms, code).unref());
      stdin.write('HEAD /_ping HTTP/1.1\r\nHost: localhost\r\n\r\n');
    }).finally(stopShowing);
    stdout.on('data', (chunk: Buffer) => {
      this.#idleTimer?.refresh();
      if (!this.push(chunk)) stdout.pause();
    });
    // Ctrl-C also ends ssh. Node.js handles signals after I/O, so a whole turn of its loop lets the command learn of the cause first.
    stdout.on('end', () => setImmediate(() => setImmediate(() => this.push(null))));
    return head;
  }

  /** As a socket's: emits `timeout` after so long without traffic; 0: never. */
  setTimeout(idle_ms: number): this {
    clearTimeout(this.#idleTimer);
    this.#idleTimer = idle_ms > 0 ? setTimeout(() => this.emit('timeout'), idle_ms).unref() : undefined;
    return this;
  }

  /** As a socket's. ssh always keeps this process alive. */
  ref(): this {
    return this;
  }

  override _read(): void {
    this.#ssh.stdout.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#idleTimer?.refresh();
    // The daemon may answer, and close the connection, before it has read all: its answer counts.
    this.#ssh.stdin.write(chunk, () => done());
  }

  override _final(done: () => void): void {
    this.#ssh.stdin.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#idleTimer);
    // With a shared login another process holds the pipes: it is their end that closes the session.
    for (const pipe of [this.#ssh.stdin, this.#ssh.stdout, this.#ssh.stderr]) pipe.destroy();
    this.#ssh.kill();
    done(error);
  }
}
