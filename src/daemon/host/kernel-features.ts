import { isIPv4 } from 'node:net';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { currentEpoch, ipsecUnsupportedReason } from '../../network/encryption/ipsec-capability.js';
import type { IngressSettings } from '../../network/kernel/kernel-state.js';
import { type KernelTools, repeatUnfinished, systemTools } from '../../network/tools/kernel-tools.js';
import type { RequestCounting } from '../../network/traffic/request-rules.js';
import type { DaemonOptions } from '../options.js';
import { CapabilityProbes, repeatInBackground } from './capability-probes.js';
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
  runtime: Runtime,
): Promise<EncryptionSupport> {
  const { random, log, limitations } = runtime;
  const reportUnsupported = (reason: string) => {
    log.info('encrypted overlay networks are not supported on this node', { reason });
    limitations?.set('no-ipsec', reason);
    return { unsupportedReason: reason };
  };
  if ('missing' in tools) return reportUnsupported(tools.missing);
  try {
    return await repeatUnfinished(async () => {
      const reason = await ipsecUnsupportedReason(tools);
      return reason === undefined ? { tools, epoch: await currentEpoch(tools, random) } : reportUnsupported(reason);
    });
  } catch (error) {
    // Never assumed: the node would accept tasks whose traffic it may be unable to encrypt.
    repeatInBackground(runtime, 'ipsec-unverified', error, async () => {
      const reason = await ipsecUnsupportedReason(tools);
      limitations?.set('no-ipsec', reason);
      return reason === undefined ? 'a later probe succeeded; restart the daemon' : undefined;
    });
    return { unsupportedReason: `its IPsec probe did not finish; restart the daemon (${messageOf(error)})` };
  }
}

export interface KernelFeatures {
  /** How the kernel balances published ports; undefined: they are balanced in user space. */
  kernelPlane: IngressSettings | undefined;
  /** Why the kernel cannot lead other nodes to tasks here; undefined if it can. */
  tunnelUnsupportedReason: string | undefined;
  requestCounting: RequestCounting;
}

/** Probes the kernel, and reports what it lacks as limitations. Throws when it must balance published ports and cannot. */
export async function selectKernelFeatures(
  { dataPlane, publishAddress }: Pick<DaemonOptions, 'dataPlane' | 'publishAddress'>,
  tools: KernelTools | { missing: string },
  runtime: Runtime,
): Promise<KernelFeatures> {
  const { log, limitations } = runtime;
  const probes = new CapabilityProbes(tools, runtime);
  let kernelPlane: IngressSettings | undefined;
  if (dataPlane !== 'user-space') {
    const obstacle =
      publishAddress !== '' && (!isIPv4(publishAddress) || publishAddress.startsWith('127.'))
        ? `--publish-addr ${publishAddress} is not an IPv4 address that can be reached from outside`
        : await probes.unsupportedReason('user-space-balancing');
    if (obstacle === undefined) {
      const closesKeepAlive = await probes.check('keep-alive-draining');
      kernelPlane = { publishAddress, closesKeepAlive, hasLongOffsets: false };
      if (closesKeepAlive) await probes.detectLongOffsets(kernelPlane);
      log.info('published ports are balanced in the kernel', { endsConnections: closesKeepAlive });
    } else if (dataPlane === 'kernel') {
      throw new ShoalError('failed-precondition', `--data-plane kernel: ${obstacle}. Use "auto" or "user-space"`);
    } else {
      log.warn('published ports are balanced in user space', { reason: obstacle });
      limitations?.set('user-space-balancing', obstacle);
    }
  }
  const tunnelUnsupportedReason = kernelPlane ? undefined : await probes.unsupportedReason('tunnel-unavailable');
  // Without tools no traffic passes any rule. With them, that of virtual IPs always does.
  if ('missing' in tools)
    return { kernelPlane, tunnelUnsupportedReason, requestCounting: { readsPayload: false, measuresPorts: false } };
  const readsPayload = await probes.check('request-counting');
  const measuresPorts = kernelPlane !== undefined && (await probes.check('request-metrics'));
  await probes.check('half-closed-timeouts');
  return { kernelPlane, tunnelUnsupportedReason, requestCounting: { readsPayload, measuresPorts } };
}

/** Why a node that advertises this address has no tunnel; undefined if it may have one. */
export const advertisedAddressObstacle = (host: string) =>
  isIPv4(host) ? undefined : `it advertises the IPv6 address ${host}`;
