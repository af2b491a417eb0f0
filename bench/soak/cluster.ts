import type { Host } from '../../src/lab/hosts/host.js';
import type { NamespaceHost } from '../../src/lab/hosts/namespace-host.js';
import type { Lab } from '../../src/lab/lab.js';
import { run } from '../../src/lab/run.js';
import type { Random } from '../../src/model/random.js';
import { eventually } from '../../test/helpers/eventually.js';
import { networkDifferences } from '../../test/helpers/lab.js';
import { converged, nodesReady } from '../../test/helpers/service.js';
import { managers } from '../converge/swarm.js';

/** Ends a command that hangs; a busy machine needs far less. */
const command_s_max = 420;

/** Work or a fault. It leaves the same tasks on every node as it found, so that checkpoints are comparable. `turn` is unique in a run. */
export type Step = (cluster: SoakCluster, turn: number) => Promise<void>;

/** The output of a command on a host; throws if it fails or hangs. */
export async function outputOf(host: Host, ...command: string[]): Promise<string> {
  const { code, stdout, stderr } = await host.exec(['timeout', String(command_s_max), ...command]);
  if (code !== 0) throw new Error(`${host.name}: ${command.join(' ')}: exit code ${code}: ${stdout}${stderr}`);
  return stdout.trim();
}

export const engineOutput = (host: Host, ...args: string[]) =>
  outputOf(host, 'docker', '-H', `unix://${host.engineSocket}`, ...args);

/** The cluster as steps use it. Every choice comes from the seed. */
export class SoakCluster {
  readonly hosts: readonly NamespaceHost[];
  readonly managers: readonly NamespaceHost[];
  readonly #random: Random;

  constructor(
    readonly lab: Lab,
    random: Random,
  ) {
    this.hosts = lab.hosts as NamespaceHost[];
    this.managers = this.hosts.slice(0, managers);
    this.#random = random;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  /** Runs `shoal` on any manager. */
  shoal(...args: string[]): Promise<string> {
    return outputOf(this.pick(this.managers), 'shoal', ...args);
  }

  /** Requests `url` at a host from the external client; throws unless every request succeeds. */
  request(host: Host, url: string, times = 1): Promise<string> {
    const flags = ['-sSk', '--fail', '--fail-early', '--noproxy', '*', '--max-time', '60'];
    const [program = '', ...args] = [...this.lab.clientPrefix(), 'curl', ...flags];
    return run(program, [...args, '--connect-to', `::${host.address}:`, `${url}/?[1-${times}]`]);
  }

  async waitUntilServed(url: string): Promise<void> {
    for (const host of this.hosts) await eventually(async () => void (await this.request(host, url)));
  }

  /** Waits until every node is ready, runs its task of the lasting stack and no other, and serves it. */
  async settle(): Promise<void> {
    for (const manager of this.managers) await nodesReady(manager, this.hosts.length);
    for (const host of this.hosts) {
      await eventually(async () => {
        const names = await engineOutput(host, 'ps', '--format', '{{.Names}}');
        return /^shop_web\S+$/.test(names) ? networkDifferences(host) : `${host.name} runs [${names}]`;
      });
    }
    await converged(this.managers[0]!, 'shop_web', this.hosts.length);
    await this.waitUntilServed('https://shop.test');
  }
}
