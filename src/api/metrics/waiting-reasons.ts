import type { ReasonCode } from '../../model/reasons/codes.js';
import type { TaskStatus } from '../../model/types.js';

/** The values of a metric's label, which are older than the codes. */
const labels: { readonly [Code in ReasonCode]?: string } = {
  'node-unavailable': 'no available node',
  'disk-space': 'disk',
  resources: 'resources',
  'shoal-version': 'version',
  'engine-version': 'version',
  privileges: 'permission',
  gpu: 'gpu',
  plugin: 'plugin',
  encryption: 'encryption',
  constraint: 'constraints',
  platform: 'platform',
  'host-port': 'port',
  'max-replicas': 'max replicas per node',
  'address-in-use': 'address',
  'addresses-exhausted': 'address',
};

export const waitingReasons: readonly string[] = [...new Set(Object.values(labels)), 'other'];

/** What a pending task lacks on most nodes. */
export function waitingReason(status: TaskStatus | null): string {
  const [main, next] = (status?.Reasons ?? []).map(({ Code }) => Code as ReasonCode);
  // Where only the node with its data would do, other available ones are no help.
  const code = main === 'volume-node' && next !== 'node-unavailable' ? next : main;
  return (code && labels[code]) ?? 'other';
}
