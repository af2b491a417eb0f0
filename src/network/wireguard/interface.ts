import { messageOf, ShoalError } from '../../model/errors.js';
import { type KernelTools, UnfinishedCommand } from '../tools/kernel-tools.js';

/** Exists only during the check. */
const probeDevice = 'shwprobe';

/** Uses the kernel's WireGuard, or else wireguard-go, which outlives the daemon and ends with its interface. Throws what the tools throw. */
export async function createInterface(name: string, tools: KernelTools): Promise<void> {
  await tools.run('wg', ['--version']);
  try {
    await tools.run('ip', ['link', 'add', name, 'type', 'wireguard']);
  } catch (error) {
    if (error instanceof UnfinishedCommand) throw error;
    await tools.run('wireguard-go', [name]).catch((cause) => {
      // Its output begins with a banner.
      throw new ShoalError(
        'unavailable',
        `the kernel has no WireGuard, and ${messageOf(cause).replace(/\u250c.*\u2518\s*/s, '')}`,
      );
    });
  }
}

/** Why this machine cannot use WireGuard; '' if it can. Leaves nothing behind. */
export async function probeWireGuard(tools: KernelTools): Promise<string> {
  const remove = () => tools.run('ip', ['link', 'del', probeDevice]).catch(() => {});
  await remove(); // left by a probe that did not finish
  return createInterface(probeDevice, tools)
    .then(() => '', messageOf)
    .finally(remove);
}
