import { setMaxListeners } from 'node:events';
import { PassThrough } from 'node:stream';
import { type Client, createClient } from '../../../cli/base/client/client.js';
import { localUser } from '../../../cli/base/client/local-user.js';
import { type SharedLogin, shareLogin, withUserSettings } from '../../../cli/base/client/ssh/shared-login.js';
import { destinationArguments, parseSSHAddress, type SSHAddress } from '../../../cli/base/client/ssh/ssh-address.js';
import { sshFailed } from '../../../cli/base/client/ssh/ssh-dialer.js';
import { commandOptions, SSHStream } from '../../../cli/base/client/ssh/ssh-stream.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { isTerminal, readSecrets } from '../../../cli/base/prompt.js';
import { messageOf } from '../../../model/errors.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import { type ServerIdentity, SetupError } from '../setup-error.js';
import { explainLoginFailure } from './login-failure.js';
import { runSSH, type SSHOutcome, type SSHRun } from './run-ssh.js';

const sshOptions = ['-o', 'ConnectTimeout=30', '-o', 'ServerAliveInterval=15'];
/**
 * Runs the script in one line of its input, and leaves the rest to that. So the login shell, which may be fish or csh, parses only this. Lines before
 * the script are skipped: sudo may not have needed the password.
 */
const scriptReader = `sh -c 'while read -r m s; do case $m in shoal-script) eval "$(echo $s | base64 -d)"; exit;; esac; done; exit 1'`;
const scriptPrologue = 'export LC_ALL=C PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin:/snap/bin; umask 022; cd /\n';
/**
 * Gives its argument a controlling terminal, for sudo's `requiretty`. Unlike with `ssh -t`, input and output stay pipes, so no byte is changed, and the end
 * of the connection sends no SIGHUP.
 */
const withTerminal = `sh -c 'exec 3<&0 4>&1 5>&2 </dev/null >/dev/null; SHELL=/bin/sh exec script -qec "exec $0 <&3 >&4 2>&5 3<&- 4>&- 5>&-" /dev/null'`;
const commandNotFound = 127;
/** As sudo's default. */
const passwordAttempts_max = 3;

interface Sudo {
  password?: string;
  needsTerminal?: boolean;
}

/** A login to a server, for scripts and for requests to its daemon. */
export class RemoteServer implements ServerIdentity {
  readonly address: SSHAddress;
  readonly name: string;
  readonly client: Client;
  user = '';
  /** The server's own end of the connection. Behind NAT it is not the address that the client uses. */
  loginAddress = '';
  readonly #closed = new AbortController();
  readonly #login: SharedLogin;
  /** Undefined while commands run as the user of the login. */
  #sudo: Sudo | undefined;

  constructor(
    readonly url: string,
    private readonly context: CommandContext,
  ) {
    this.address = withUserSettings(parseSSHAddress(url));
    this.name = [this.address.hostname, this.address.port].filter(Boolean).join(':');
    this.#login = shareLogin(destinationArguments(this.address));
    setMaxListeners(0, this.#closed.signal);
    const dialer = { connect: () => this.#dial(), close: () => this.close() };
    this.client = createClient(url, undefined, { user: localUser(context.env), dialer });
  }

  /** ssh may ask about the host key or for a passphrase, so log in to one server at a time. */
  async logIn(): Promise<void> {
    const greeting = `sh -c 'echo shoal-login $(id -un) $SSH_CONNECTION'`;
    const { code, output, errors } = await this.#ssh(greeting, { onNotice: (text) => this.context.err.write(text) });
    if (code === sshFailed) throw explainLoginFailure(this, errors);
    const [line, user = '', address = ''] = /shoal-login (\S+)(?: \S+ \S+ (\S+))?.*\n/.exec(String(output)) ?? [];
    if (line === undefined) {
      const fix = 'Use a Linux server, and a user and key that may run any command.';
      throw new SetupError(
        `The login to ${this.name} runs no commands`,
        `${output}${errors}` || 'it has no shell',
        fix,
      );
    }
    if (String(output) !== line) {
      throw new SetupError(
        `The login shell on ${this.name} prints text, which would corrupt every connection to the daemon`,
        `it prints ${JSON.stringify(String(output).replace(line, '').slice(0, 200))}`,
        'Make its startup files, such as ~/.bashrc, print only in interactive shells.',
      );
    }
    this.user = user;
    this.loginAddress = address;
    // An idle login would expire while the package is made, and ssh would ask again.
    if (this.#login.options.length > 0) this.#ssh('cat', { upload: new PassThrough() }).catch(() => {});
  }

  /** Scripts and requests run as root from now on. May ask for sudo's password. */
  async becomeRoot(): Promise<void> {
    if (this.user === 'root') return;
    const { input, err } = this.context;
    // No script follows the password: sudo would take it for a second attempt.
    const attempt = (change: Sudo) => {
      this.#sudo = { ...this.#sudo, ...change };
      return this.#ssh(this.#asRoot('sh -c true'), { input: this.#passwordLine() });
    };
    let outcome = await attempt({});
    if (outcome.errors.includes('must have a tty')) outcome = await attempt({ needsTerminal: true });
    const mayNeedPassword = ![0, commandNotFound, sshFailed].includes(outcome.code!);
    for (let count = 0; mayNeedPassword && isTerminal(input) && count < passwordAttempts_max; count++) {
      if (count > 0) err.write('Sorry, try again.\n');
      const [password = ''] = await readSecrets(input, err, [`[sudo] password for ${this.user} on ${this.name}: `]);
      outcome = await attempt({ password });
      if (outcome.code === 0 || !/incorrect password|try again/i.test(outcome.errors)) break;
    }
    if (outcome.code === 0) return;
    if (outcome.code === sshFailed) throw this.#disconnected(outcome.errors);
    throw new SetupError(
      `${this.user} cannot become root on ${this.name}`,
      outcome.errors,
      `Log in as root, or as a user who may use sudo.${mayNeedPassword ? ` If ${this.user} may, repeat the command in a terminal, and enter that user's password.` : ''}`,
    );
  }

  /** Runs a POSIX shell script, and returns its output. `purpose` completes "Cannot … on SERVER". */
  async run(purpose: string, script: string, options: Omit<SSHRun, 'input'> = {}): Promise<Buffer> {
    const input = this.#inputFor(script);
    const { code, output, errors } = await this.#ssh(this.#asRoot(scriptReader), { ...options, input });
    if (code === 0) return output;
    if (code === sshFailed || code === null) throw this.#disconnected(errors);
    const fix = 'Fix the cause on the server, and repeat the command to continue.';
    throw new SetupError(`Cannot ${purpose} on ${this.name}`, errors || `exit code ${code}`, fix);
  }

  /** A login that the user's own ControlMaster keeps would never get a new group. Its open sessions continue. */
  async retireSharedLogin(): Promise<void> {
    if (this.#login.options.length === 0)
      await runSSH(['-O', 'stop', ...destinationArguments(this.address)], this.#closed.signal);
  }

  close(): void {
    this.#closed.abort();
    this.#login.close();
  }

  async #dial(): Promise<SSHStream> {
    this.#closed.signal.throwIfAborted();
    const stream = new SSHStream(this.#argumentsFor(this.#asRoot(scriptReader)));
    this.#closed.signal.addEventListener('abort', () => stream.destroy());
    stream.write(this.#inputFor('exec shoal --host unix:///var/run/shoal.sock system dial-stdio'));
    await stream.open().catch((thrown) => {
      throw this.#disconnected(messageOf(thrown));
    });
    return stream;
  }

  #disconnected(cause: string): SetupError {
    const fix = 'Repeat the command to continue.';
    return new SetupError(`The connection to ${this.name} was lost`, cause || 'ssh has ended', fix);
  }

  #asRoot(command: string): string {
    if (this.#sudo === undefined) return command;
    // Only its words tell why sudo has refused.
    const sudo = `env LC_ALL=C sudo ${this.#sudo.password === undefined ? '-n' : "-S -k -p ''"} ${command}`;
    return this.#sudo.needsTerminal ? `${withTerminal} ${quoteShellWord(sudo)}` : sudo;
  }

  #passwordLine(): string {
    return this.#sudo?.password === undefined ? '' : `${this.#sudo.password}\n`;
  }

  #inputFor(script: string): string {
    return `${this.#passwordLine()}shoal-script ${Buffer.from(scriptPrologue + script).toString('base64')}\n`;
  }

  #argumentsFor(command: string, showsBanner = false): string[] {
    const options = [...commandOptions(showsBanner), ...sshOptions, ...this.#login.options];
    return [...options, ...destinationArguments(this.address), command];
  }

  #ssh(command: string, options?: SSHRun): Promise<SSHOutcome> {
    return runSSH(this.#argumentsFor(command, options?.onNotice !== undefined), this.#closed.signal, options);
  }
}
