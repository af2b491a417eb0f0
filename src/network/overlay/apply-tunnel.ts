import { messageOf, ShoalError } from '../../model/errors.js';
import type { ObservedState, ObservedTunnel } from '../kernel/observed-state.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import type { DesiredTunnel } from './desired-tunnels.js';
import { diffCommands, stateAfter } from './ip-commands.js';
import { sysctlsFor } from './sysctls.js';

/**
 * Applies the desired state, and returns the resulting one. `isResync` includes settings of the tunnel and the bridges; `balancesPorts`: the kernel
 * balances published ports. Throws what the tools throw.
 */
export async function applyTunnel<T extends ObservedTunnel & Partial<Pick<ObservedState, 'bypassing'>>>(
  desired: DesiredTunnel,
  observed: T,
  { isResync, balancesPorts }: { isResync: boolean; balancesPorts: boolean },
  tools: KernelTools,
): Promise<T> {
  const { ip, bridge, ipAfterBridge = [] } = diffCommands(desired, observed);
  const settings = (observed.bypassing ?? []).map((setting) => `link set ${setting} 1`);
  // Devices first: IPv6 addresses can only be added once the settings below are made.
  await runBatch('ip', [...ip.filter(isOfDevice), ...settings], tools).catch((error) => {
    throw portConflict(messageOf(error), desired) ?? error;
  });
  if (isResync && desired.tunnel !== undefined) {
    for (const [path, value] of sysctlsFor(desired, balancesPorts)) await tools.setSysctl(path, value);
  }
  // Disabling IPv6 has already deleted its addresses, neighbours and routes from the tunnel.
  const isIPv6Disabled = isResync && desired.tunnel?.address6 === '';
  const remaining = ip.filter((line) => !isOfDevice(line) && !(isIPv6Disabled && isIPv6Deletion(line)));
  await runBatch('ip', remaining, tools);
  await runBatch('bridge', bridge, tools);
  await runBatch('ip', ipAfterBridge, tools);
  return { ...observed, ...stateAfter(desired, observed), bypassing: [] };
}

/** Explains an error of the kernel if another program uses the tunnel's VNI or port; undefined for other errors. */
function portConflict(reason: string, { via, tunnel }: DesiredTunnel): ShoalError | undefined {
  const taken = /VXLAN device with the specified VNI already exists/.test(reason)
    ? `VXLAN ${via.vni} at UDP port ${tunnel?.port} belongs to an interface of another program (ip -d link show type vxlan)`
    : /Address already in use/.test(reason)
      ? `UDP port ${tunnel?.port} is in use by another program`
      : undefined;
  return taken === undefined
    ? undefined
    : new ShoalError('unavailable', `${taken}; choose another port with swarm init --data-path-port`);
}

const isOfDevice = (line: string) => line.startsWith('link ');
const isIPv6Deletion = (line: string) => /^(?:addr|neigh|route) del \S*:/.test(line);

/** A container may end, and its port with it, after the bridge was looked at. */
const isOfMissingPorts = (reason: string): boolean =>
  reason
    .replace(/^bridge [^:]*: /, '')
    .split('\n')
    .every((line) => /^(?:Cannot find bridge device |Command failed )/.test(line));

/** Runs all lines in one process. Continues after a line that fails. Throws what the tools throw. */
export async function runBatch(command: 'ip' | 'bridge', lines: readonly string[], tools: KernelTools): Promise<void> {
  if (lines.length === 0) return;
  try {
    await tools.run(command, ['-force', '-batch', '-'], `${lines.join('\n')}\n`);
  } catch (error) {
    if (command !== 'bridge' || !isOfMissingPorts(messageOf(error))) throw error;
  }
}
