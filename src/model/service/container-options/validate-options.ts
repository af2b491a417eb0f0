import { messageOf } from '../../errors.js';
import type { ServiceMode, ServiceSpec } from '../../types.js';
import { fail, quotedValue } from '../../validate/check.js';
import { containerOptionOf, optionLabel, refusedOptions } from './container-options.js';
import {
  isNetworkOptionLabel,
  networkOptions,
  parseNetworkOptionLabel,
  uniqueNetworkOptions,
} from './network-options.js';
import { validateRelabelledMounts } from './selinux-mounts.js';
import { validateSharedNamespaces } from './shared-namespaces.js';
import { validateTmpfs } from './tmpfs.js';

/** Throws `invalid-argument`, with the name of the label, for an option of containers that is wrong or contradicts the rest of the spec. */
export function validateContainerOptions(where: string, spec: ServiceSpec): void {
  for (const [label, value] of Object.entries(spec.Labels)) {
    const path = `${where}.Labels[${quotedValue(label)}]`;
    const refusal = refusedOptions.get(label);
    if (refusal !== undefined) fail(path, refusal);
    if (isNetworkOptionLabel(label)) checkNetworkOption(path, label, value, spec);
    else checkOption(path, label, value);
  }
  checkConflicts(where, spec);
  validateRelabelledMounts(where, spec);
  validateSharedNamespaces(where, spec);
  validateTmpfs(where, spec);
}

function checkOption(path: string, label: string, value: string): void {
  const option = containerOptionOf(label);
  const meant = label.replaceAll('_', '-');
  if (option === undefined && containerOptionOf(meant) !== undefined) fail(path, `is not known; expected ${meant}`);
  checkValue(path, value, (text) => option?.parse(text));
}

function checkValue(path: string, value: string, parse: (text: string) => unknown): void {
  try {
    parse(value);
  } catch (thrown) {
    fail(path, `${quotedValue(value)}: ${messageOf(thrown)}`);
  }
}

function checkNetworkOption(path: string, label: string, value: string, spec: ServiceSpec): void {
  const parsed = parseNetworkOptionLabel(label);
  if (parsed === undefined) {
    fail(
      path,
      `is not an option of a network; expected shoal.networks.NETWORK. and one of ${Object.keys(networkOptions).join(', ')}`,
    );
  }
  checkValue(path, value, networkOptions[parsed.option]);
  if (uniqueNetworkOptions.includes(parsed.option)) checkSingleTask(path, spec.Mode);
}

function checkSingleTask(path: string, mode: ServiceMode | null): void {
  const tasks = mode?.Global || mode?.GlobalJob ? Number.POSITIVE_INFINITY : taskCount(mode);
  if (tasks > 1) fail(path, 'only one task can have it: the service must be replicated, with one replica');
}

function taskCount(mode: ServiceMode | null): number {
  if (mode?.ReplicatedJob) return mode.ReplicatedJob.MaxConcurrent ?? 1;
  return mode?.Replicated?.Replicas ?? 1;
}

function checkConflicts(where: string, { Labels: labels, Mode, TaskTemplate }: ServiceSpec): void {
  const pathOf = (key: string) => {
    const label = optionLabel(key);
    return labels[label] === undefined ? undefined : `${where}.Labels[${quotedValue(label)}]`;
  };
  const { Limits: limits, SwapBytes: swap, MemorySwappiness: swappiness } = TaskTemplate?.Resources ?? {};
  const mac = pathOf('mac_address');
  if (mac !== undefined) checkSingleTask(mac, Mode);
  const quota = pathOf('cpu_quota') ?? pathOf('cpu_period');
  if (quota !== undefined && limits?.NanoCPUs)
    fail(quota, 'cannot be combined with a limit of processors: use one of them');
  const swapLimit = pathOf('memswap_limit');
  if (swapLimit !== undefined) {
    const memory_bytes = limits?.MemoryBytes ?? 0;
    const { MemorySwap = 0 } = containerOptionOf(optionLabel('memswap_limit'))!.parse(
      labels[optionLabel('memswap_limit')]!,
    ).HostConfig!;
    if (memory_bytes === 0) fail(swapLimit, 'can only be used together with a memory limit');
    if (swap !== undefined) fail(swapLimit, 'cannot be combined with Resources.SwapBytes: use one of them');
    if (MemorySwap !== -1 && MemorySwap < memory_bytes) {
      fail(swapLimit, `is memory plus swap, and must not be below the memory limit of ${memory_bytes} bytes`);
    }
  }
  const ownSwappiness = pathOf('mem_swappiness');
  if (ownSwappiness !== undefined && swappiness !== undefined) {
    fail(ownSwappiness, 'cannot be combined with Resources.MemorySwappiness: use one of them');
  }
}
