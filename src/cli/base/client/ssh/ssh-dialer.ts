import { Limiter } from '../../../../model/async/limiter.js';
import { quoteArgument, quoteShellWord } from '../../../../model/shell-words.js';
import { DaemonUnreachableError } from '../../errors.js';
import { defaultHost } from '../host-address.js';
import { type SharedLogin, shareLogin, sshSetting, withUserSettings } from './shared-login.js';
import { destinationArguments, parseSSHAddress, type SSHAddress, sshCommand } from './ssh-address.js';
import { commandOptions, SSHFailure, SSHStream } from './ssh-stream.js';

/** Whose API is wanted on the other machine. */
export type RemoteProgram = 'Shoal daemon' | 'Docker Engine';

/** sshd drops logins at random while ten are under way (MaxStartups). */
const concurrentDials_max = 4;
export const sshFailed = 255;
const attendedOptions = ['-o', 'ConnectTimeout=30']; // as Docker's client
const unattendedOptions = ['-o', 'ConnectTimeout=1', '-o', 'BatchMode=yes'];

export const grantAccessScript = (user: string) => `usermod --append --groups docker ${quoteShellWord(user)}`;

/** Opens connections to the API of another machine. Each is an `ssh` that runs `system dial-stdio` there (decision 56). */
export class SSHDialer {
  readonly #address: SSHAddress;
  readonly #streams = new Set<SSHStream>();
  readonly #dials = new Limiter(concurrentDials_max);
  #login: SharedLogin | undefined;
  /** The remote command that the first connection found to work. */
  #command: Promise<string> | undefined;
  #isClosed = false;

  constructor(
    private readonly url: string,
    private readonly program: RemoteProgram,
  ) {
    this.#address = parseSSHAddress(url);
  }

  /** Resolves once the API has answered. `isUnattended`: ssh asks no question, and gives up soon. Throws `DaemonUnreachableError`. */
  async connect(isUnattended = false): Promise<SSHStream> {
    if (this.#command !== undefined) {
      const command = await this.#command;
      return (await this.#dials.run(() => this.#dialAny([command], isUnattended))).stream;
    }
    // Others wait for the first: they use its login, or fail with it.
    const first = this.#dialAny(this.#remoteCommands(), isUnattended);
    this.#command = first.then(({ command }) => command);
    this.#command.catch(() => {
      this.#command = undefined;
    });
    return (await first).stream;
  }

  close(): void {
    this.#isClosed = true;
    for (const stream of this.#streams) stream.destroy();
    this.#login?.close();
  }

  /** Docker's client serves where `shoal` runs in a container, or is not on the login's PATH. */
  #remoteCommands(): string[] {
    const { remoteSocket } = this.#address;
    const host = remoteSocket === undefined ? '' : `--host unix://${remoteSocket} `;
    if (this.program === 'Docker Engine') return [`docker ${host}system dial-stdio`];
    return [`shoal ${host}system dial-stdio`, `docker ${host || `--host ${defaultHost} `}system dial-stdio`];
  }

  async #dialAny(commands: readonly string[], isUnattended: boolean): Promise<{ stream: SSHStream; command: string }> {
    const byCommand = new Map<string, string>();
    // The first attempt may have to log in, so it shows the server's banner. Only a repetition tells the command's error from that.
    for (const [at, command] of (isUnattended ? commands : [...commands, commands[0]!]).entries()) {
      try {
        return { stream: await this.#dial(command, isUnattended, !isUnattended && at === 0), command };
      } catch (thrown) {
        if (!(thrown instanceof SSHFailure)) throw thrown;
        if (thrown.exitCode === sshFailed) throw this.#unreachable(`ssh failed:\n${thrown.message}`);
        if (thrown.exitCode === null) throw this.#unreachable(thrown.message);
        byCommand.set(command, thrown.message.split('\n').find(isReason) ?? thrown.message);
      }
    }
    const reasons = Array.from(byCommand, ([command, reason]) => `  ${command}: ${reason}`);
    if (reasons.some((reason) => /permission denied while trying to connect/i.test(reason)))
      reasons.push(this.#accessAdvice());
    const advice = `Is it installed and running there, and may this user open its socket?`;
    throw this.#unreachable(`the ssh login works, but the daemon does not respond. ${advice}\n${reasons.join('\n')}`);
  }

  #accessAdvice(): string {
    const user = sshSetting(destinationArguments(this.#address), 'user') ?? 'USER';
    const command = `${sshCommand(withUserSettings(this.#address), 'ssh -t')} ${quoteArgument(`sudo ${grantAccessScript(user)}`)}`;
    return `To add ${user} to the group docker, which is equivalent to root access:\n  $ ${command}`;
  }

  async #dial(command: string, isUnattended: boolean, showsBanner: boolean): Promise<SSHStream> {
    if (this.#isClosed) throw new SSHFailure(null, 'the command has ended');
    const destination = destinationArguments(this.#address);
    this.#login ??= shareLogin(destination);
    const options = [...commandOptions(showsBanner), ...(isUnattended ? unattendedOptions : attendedOptions)];
    const stream = new SSHStream([...options, ...this.#login.options, ...destination, command]);
    this.#streams.add(stream.once('close', () => this.#streams.delete(stream)));
    try {
      this.#checkProgram(await stream.open(showsBanner ? (text) => process.stderr.write(text) : undefined));
      return stream;
    } catch (thrown) {
      stream.destroy();
      throw thrown;
    }
  }

  /** A key may be bound to a command of its own, which can lead to the bare engine, and so to another Swarm. */
  #checkProgram(responseHead: string): void {
    if (this.program !== 'Shoal daemon' || !/^server: Docker\//im.test(responseHead)) return;
    throw new SSHFailure(null, 'that socket belongs to a Docker Engine, not to Shoal');
  }

  #unreachable(reason: string): DaemonUnreachableError {
    return new DaemonUnreachableError(`Cannot connect to the ${this.program} at ${this.url}: ${reason}`);
  }
}

/** Warnings, as of a shell about its locale, come before the reason, and usage and advice after it. */
function isReason(line: string): boolean {
  return !/\bwarning\b/i.test(line);
}
