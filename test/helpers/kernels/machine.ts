import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ShoalError } from '../../../src/model/errors.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { debianImage } from './debian-image.js';

const agent = join(packageRoot(), 'test/helpers/kernels/agent.py');
/** With fixed addresses QEMU translates a program once, and not at each start. */
const kernelFlags =
  'console=ttyS0 quiet panic=-1 norandmaps mitigations=off init_on_alloc=0 cryptomgr.notests no_timer_check';

interface AgentResponse {
  result?: unknown;
  error?: string;
}

/** A kernel without any outside network, in which agent.py runs. Shoal's code stays in this process, and so is not emulated. */
export class Machine {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #pending: ((response: AgentResponse) => void)[] = [];
  readonly #ended: Promise<AgentResponse>;
  readonly #ready: Promise<unknown>;

  private constructor(command: readonly string[]) {
    this.#child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command]);
    const { stdin, stdout, stderr } = this.#child;
    let output = '';
    stderr.on('data', (chunk) => (output += chunk));
    stdin.on('error', () => {}); // it has ended
    createInterface(stdout).on('line', (line) => {
      const response = JSON.parse(line);
      this.#pending[response.number]!(response);
    });
    this.#ended = new Promise((resolve) =>
      this.#child.on('close', () => resolve({ error: `the machine has stopped: ${output.slice(-4_000)}` })),
    );
    this.#ready = this.#nextResponse();
  }

  /** Boots the kernel and tools of a Debian release under QEMU. Needs no KVM. */
  static async debian(suite: string): Promise<Machine> {
    const image = await debianImage(suite);
    return new Machine([
      ...'qemu-system-x86_64 -accel tcg -cpu Westmere -m 1G -nodefaults -display none -no-reboot'.split(' '),
      ...['-kernel', join(image, 'kernel'), '-initrd', join(image, 'initrd'), '-append', kernelFlags],
      ...['-fw_cfg', `name=opt/agent,file=${agent}`],
      ...'-chardev socket,id=console,fd=2 -serial chardev:console'.split(' '),
      ...'-chardev stdio,id=agent,signal=off -device virtio-serial-pci -device virtserialport,chardev=agent'.split(' '),
    ]);
  }

  /** This machine's kernel and tools, in namespaces of their own. */
  static async local(): Promise<Machine> {
    return new Machine([
      'unshare',
      '--net',
      '--mount',
      ...['--pid', '--mount-proc', '--kill-child'], // wireguard-go would outlive the agent
      'sh',
      '-ec',
      'mount -t tmpfs run /run; exec python3 "$0"',
      agent,
    ]);
  }

  /** Calls a function of agent.py in a network namespace; '' is the machine's first. Throws `unavailable`. */
  async call<T>(namespace: string, operation: string, ...args: unknown[]): Promise<T> {
    await this.#ready;
    this.#child.stdin.write(
      `${JSON.stringify({ number: this.#pending.length, namespace, operation, arguments: args })}\n`,
    );
    return (await this.#nextResponse()) as T;
  }

  run(namespace: string, command: string, ...lines: string[]): Promise<string> {
    return this.call(namespace, 'run', command.split(' '), `${lines.join('\n')}\n`);
  }

  ip(namespace: string, ...lines: string[]): Promise<string> {
    return this.run(namespace, 'ip -batch -', ...lines);
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }

  async #nextResponse(): Promise<unknown> {
    const { result, error } = await Promise.race([
      new Promise<AgentResponse>((resolve) => this.#pending.push(resolve)),
      this.#ended,
    ]);
    if (error !== undefined) throw new ShoalError('unavailable', error);
    return result;
  }
}
