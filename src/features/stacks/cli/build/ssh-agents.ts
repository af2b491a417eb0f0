import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CommandContext } from '../../../../cli/base/context.js';

const windowsAgent = '\\\\.\\pipe\\openssh-ssh-agent';

/** The agents that `build.ssh` names. A key file gets an agent of its own, so that the build can use the key, but not read it. */
export class SshAgents {
  /** The paths of their sockets, by ID. */
  readonly #sockets = new Map<string, Promise<string>>();
  readonly #started: { agent: ChildProcess; directory: string }[] = [];

  /** `paths`: of a key or a socket, by ID; '' for the user's agent. */
  constructor(
    private readonly context: CommandContext,
    private readonly paths: ReadonlyMap<string, string>,
  ) {}

  async connect(id: string): Promise<Socket> {
    const socket = connect(await this.#sockets.getOrInsertComputed(id, () => this.#findSocket(id)));
    await once(socket, 'connect');
    return socket;
  }

  stop(): void {
    for (const { agent, directory } of this.#started) {
      agent.kill();
      rmSync(directory, { recursive: true, force: true });
    }
  }

  async #findSocket(id: string): Promise<string> {
    const path = this.paths.get(id);
    if (path === undefined) throw new Error(`${id} is not among build.ssh`);
    if (path !== '') return statSync(path).isSocket() ? path : this.#startAgent(path);
    const own = this.context.env.SSH_AUTH_SOCK || (process.platform === 'win32' && windowsAgent);
    if (!own) throw new Error(`no SSH agent is running. Start one, or name a key file in build.ssh: ${id}=PATH`);
    return own;
  }

  async #startAgent(keyFile: string): Promise<string> {
    const input = await this.context.readFile(keyFile);
    const directory = mkdtempSync(join(tmpdir(), 'shoal-agent-'));
    const env = { PATH: this.context.env.PATH, SSH_AUTH_SOCK: join(directory, 'socket'), SSH_ASKPASS_REQUIRE: 'never' };
    // The agent ends with `cat`, and that with this process.
    const script = 'echo; exec cat';
    const agent = spawn('ssh-agent', ['-a', env.SSH_AUTH_SOCK, 'sh', '-c', script], {
      env,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    this.#started.push({ agent, directory });
    await Promise.race([once(agent.stdout, 'data'), once(agent, 'exit')]);
    const { status, stderr } = spawnSync('ssh-add', ['-q', '-'], { env, input, encoding: 'utf8' });
    if (status !== 0) throw new Error(`cannot load the key ${keyFile}: ${stderr?.trim() || 'ssh-add has failed'}`);
    return env.SSH_AUTH_SOCK;
  }
}
