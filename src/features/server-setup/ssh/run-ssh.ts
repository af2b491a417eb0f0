import { spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { lastWords_ms, showWhileWaiting } from '../../../cli/base/client/ssh/ssh-stream.js';
import { SetupError } from '../setup-error.js';

export interface SSHRun {
  input?: string;
  /** Follows `input`. */
  upload?: Readable;
  /** Gets each line of standard error that begins with "progress: ", without that. */
  onProgress?(text: string): void;
  /** Gets what the server says while the login waits. */
  onNotice?(text: string): void;
}

export interface SSHOutcome {
  code: number | null;
  output: Buffer;
  errors: string;
}

/** Runs the user's ssh to its end. It asks its own questions on the terminal. */
export function runSSH(
  args: readonly string[],
  signal: AbortSignal,
  { input = '', upload, onProgress, onNotice }: SSHRun = {},
): Promise<SSHOutcome> {
  signal.throwIfAborted();
  const ssh = spawn('ssh', args, { signal });
  const output: Buffer[] = [];
  let errors = '';
  ssh.stdin.on('error', () => {}).write(input); // the exit code tells why it was not read
  if (upload) upload.pipe(ssh.stdin);
  else ssh.stdin.end();
  ssh.stdout.on('data', (chunk) => output.push(chunk));
  ssh.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text.replaceAll('\r', '')).replace(/^progress: (.*)\n/gm, (_line, step) => {
      onProgress?.(step);
      return '';
    });
  });
  const stopShowing = onNotice && showWhileWaiting(ssh.stderr, onNotice);
  const isRead = new Promise((resolve) => ssh.stdout.on('close', resolve));
  return new Promise<SSHOutcome>((resolve, reject) => {
    const end = (code: number | null) => resolve({ code, output: Buffer.concat(output), errors: errors.trim() });
    ssh.on('close', end).on('exit', (code) => isRead.then(() => setTimeout(end, lastWords_ms, code).unref()));
    ssh.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') return reject(error);
      reject(new SetupError('Cannot run ssh', 'the program is not on the PATH', 'Install the OpenSSH client.'));
    });
    upload?.on('error', reject);
  }).finally(() => {
    stopShowing?.();
    for (const pipe of [upload, ssh.stdin, ssh.stdout, ssh.stderr]) pipe?.destroy();
  });
}
