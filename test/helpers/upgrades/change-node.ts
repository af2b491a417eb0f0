import type { Host } from '../../../src/lab/hosts/host.js';
import type { CommandOutput } from '../../../src/lab/run.js';
import { docker } from '../lab.js';
import { nodesOf } from '../service.js';

/**
 * Runs `docker node ARGS… NODE` at a manager. As in Docker, a report of the node gives it a new version: of its new session after an election, or of
 * its new engine. One between the client's read and its update is a conflict, after which the client must read again. Only such a refusal is repeated.
 */
export async function tryChangeNode(manager: Host, node: Host, ...args: string[]): Promise<CommandOutput> {
  const version = async () =>
    (await nodesOf(manager)).find(({ Description }) => Description.Hostname === node.name)?.Version.Index;
  for (;;) {
    const before = await version();
    const output = await docker(manager, 'cluster', 'node', ...args, node.name);
    if (!output.stderr.includes('update out of sequence') || (await version()) === before) return output;
  }
}

/** The same; throws the error output when it fails. */
export async function changeNode(manager: Host, node: Host, ...args: string[]): Promise<void> {
  const { code, stderr } = await tryChangeNode(manager, node, ...args);
  if (code !== 0) throw new Error(`docker node ${args.join(' ')} ${node.name}: ${stderr}`);
}
