import { hash } from 'node:crypto';
import type { Node, Swarm } from '../../model/api-types.js';
import type { CommandContext } from '../base/context.js';
import { interruptible } from '../base/interrupt.js';
import { createProgressLines, type ProgressLines, silentLines } from '../base/output/progress-lines.js';

const poll_ms = 200;

// Docker's labels, padded to align the two progress bars.
const ids = {
  root: 'desired root digest',
  certificates: '  rotated TLS certificates',
  roots: '  rotated CA certificates',
};

/** Nodes that are down finish the rotation when they return, so the command does not wait for them. */
const isUp = (node: Node) => node.Status?.State !== 'down';

/**
 * Shows the progress of a root rotation until all running nodes trust only the new root. Ctrl-C stops the display, not the rotation.
 * Resolves with the cluster, or undefined when interrupted.
 */
export async function waitForRotation(context: CommandContext, quiet: boolean): Promise<Swarm | undefined> {
  const lines = quiet ? silentLines : createProgressLines(context.out);
  return interruptible(context, async (signal) => {
    for (;;) {
      const [swarm, nodes] = await Promise.all([
        context.client.get<Swarm>('/swarm'),
        context.client.get<Node[]>('/nodes'),
      ]);
      if (showProgress(lines, swarm, nodes)) return swarm;
      await context.sleep(poll_ms, signal);
      if (!signal.aborted) continue;
      lines.message('Operation continuing in background.');
      lines.message('Use `shoal node ls --format "{{.Hostname}} {{.Status}} {{.TLSStatus}}"` to check progress.');
      return undefined;
    }
  });
}

/** Returns true when the rotation is complete. */
function showProgress(lines: ProgressLines, swarm: Swarm, nodes: Node[]): boolean {
  const target = swarm.TLSInfo ?? {};
  const isOver = swarm.RootRotationInProgress !== true;
  const hasMoved = ({ Description }: Node) => Description?.TLSInfo?.CertIssuerPublicKey === target.CertIssuerPublicKey;
  const trusts = ({ Description }: Node) => Description?.TLSInfo?.TrustRoot === target.TrustRoot;
  lines.show({ id: ids.root, text: `sha256:${hash('sha256', target.TrustRoot ?? '')}` });
  const bar = (at: number) => ({ at, of: nodes.length, unit: 'nodes' });
  lines.show({ id: ids.certificates, text: '', bar: bar(nodes.filter(hasMoved).length) });
  // All nodes trust the old root too until the last one has a new certificate.
  lines.show({ id: ids.roots, text: ' ', bar: bar(isOver ? nodes.filter(trusts).length : 0) });
  return isOver && nodes.filter(isUp).every((node) => hasMoved(node) && trusts(node));
}
