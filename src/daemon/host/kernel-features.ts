import { isIPv4 } from 'node:net';
import type { Logger } from 'winston';
import { ShoalError } from '../../model/errors.js';
import type { Random } from '../../model/random.js';
import { currentEpoch, ipsecUnsupportedReason } from '../../network/encryption/ipsec-capability.js';
import { canCloseKeepAlive, ingressUnsupportedReason } from '../../network/kernel/kernel-capabilities.js';
import type { IngressSettings } from '../../network/kernel/kernel-state.js';
import { type KernelTools, systemTools } from '../../network/tools/kernel-tools.js';
import type { DaemonOptions } from '../options.js';
import { lockKernelNetworking } from './kernel-lock.js';

const lockedByOtherDaemon =
  'another daemon manages the networking of this kernel ("ss -xlp" shows which process has @shoal-kernel-networking)';

/** Returns the tools that configure the kernel's networking, or why this daemon cannot use them. */
export async function acquireKernelTools(): Promise<KernelTools | { missing: string }> {
  if (process.geteuid?.() !== 0) return { missing: 'the daemon does not run as root' };
  return (await lockKernelNetworking()) ? systemTools : { missing: lockedByOtherDaemon };
}

/** What encrypts networks that ask for it, and the epoch of what the kernel has of it now; or why it cannot. */
export type EncryptionSupport = { tools: KernelTools; epoch: number } | { unsupportedReason: string };

/** Whether the kernel can encrypt what goes to other nodes. */
export async function detectEncryptionSupport(
  tools: KernelTools | { missing: string },
  random: Random,
  log: Logger,
): Promise<EncryptionSupport> {
  const obstacle = 'missing' in tools ? tools.missing : await ipsecUnsupportedReason(tools);
  if (obstacle === undefined && !('missing' in tools)) return { tools, epoch: await currentEpoch(tools, random) };
  log.info('encrypted overlay networks are not supported on this node', { reason: obstacle });
  return { unsupportedReason: obstacle ?? '' };
}

/** How the kernel balances published ports; undefined: they are balanced in user space. Throws when it shall be the kernel and cannot. */
export async function selectKernelPlane(
  { dataPlane, publishAddress }: DaemonOptions,
  tools: KernelTools | { missing: string },
  log: Logger,
): Promise<IngressSettings | undefined> {
  if (dataPlane === 'user-space') return undefined;
  const obstacle =
    'missing' in tools
      ? tools.missing
      : publishAddress !== '' && (!isIPv4(publishAddress) || publishAddress.startsWith('127.'))
        ? `--publish-addr ${publishAddress} is not an IPv4 address that can be reached from outside`
        : await ingressUnsupportedReason(tools);
  if (obstacle === undefined) {
    const endsConnections = !('missing' in tools) && (await canCloseKeepAlive(tools));
    log.info('published ports are balanced in the kernel', { endsConnections });
    return { publishAddress, closesKeepAlive: endsConnections };
  }
  if (dataPlane === 'kernel') {
    throw new ShoalError('failed-precondition', `--data-plane kernel: ${obstacle}. Use "auto" or "user-space"`);
  }
  log.info('published ports are balanced in user space', { reason: obstacle });
  return undefined;
}
