import type { Host } from '../../../src/lab/hosts/host.js';
import { eventually } from '../eventually.js';
import { onHost } from '../host-firewalls.js';
import { api, shoal, shoalOutput } from '../lab.js';

export const switchEncryption = (manager: Host, value: 'on' | 'off') =>
  shoalOutput(manager, 'swarm', 'update', '--node-encryption', value);

export const encryptionPhase = async (manager: Host) =>
  (await api<{ NodeEncryption?: string }>(manager, 'GET', '/swarm')).body.NodeEncryption;

/** The arguments of `shoal` that join a worker. */
export async function joinArguments(manager: Host): Promise<string[]> {
  return /swarm join .*/.exec(await shoalOutput(manager, 'swarm', 'join-token', 'worker'))![0].split(' ');
}

/** Hides `wg` on this host alone. Returns the function that installs it again. */
export async function uninstallWireGuard(host: Host): Promise<() => Promise<unknown>> {
  const whiteout = 'layer=$(mktemp -dp /run) && chmod 755 $layer && mknod $layer/wg c 0 0';
  await onHost(host, `${whiteout} && mount -t overlay -o lowerdir=$layer:/usr/bin overlay /usr/bin`);
  return () => onHost(host, 'umount --lazy /usr/bin');
}

/** Waits until `shoal network verify` finds nothing on any host, nor `shoal doctor` on the first. */
export async function passesChecks(hosts: readonly Host[]): Promise<void> {
  await eventually(async () => {
    for (const host of hosts) {
      const { code, stdout, stderr } = await shoal(host, 'network', 'verify');
      if (code !== 0) return `${host.name}: ${stdout}${stderr}`;
    }
    const { code, stdout, stderr } = await hosts[0]!.exec(['shoal', 'doctor']);
    return code === 0 ? undefined : stdout + stderr;
  }, 60_000);
}
