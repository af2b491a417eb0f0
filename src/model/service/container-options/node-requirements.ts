import { memoized } from '../../collections.js';
import { labelRow } from '../../labels/label-row.js';
import type { Node, TaskSpec } from '../../types.js';
import { containerOptionOf } from './container-options.js';

/** Any other value than `true` allows nothing, and is not refused. Also read from the labels of the node's engine. */
export const allowPrivilegedLabel = labelRow(
  'shoal.allow-privileged',
  Object.assign((text: string) => text === 'true', { words: ['true'] }),
  {
    on: 'node',
    help: 'Allow privileged containers, host devices and host namespaces on the node, like "shoal daemon --allow-privileged"',
    guide: '../reference/container-options.md#privileged-containers',
  },
);

/** What a spec's options need of a node. */
interface NodeRequirements {
  /** Labels of the options that only nodes which allow privileged containers run. */
  privileged: readonly string[];
  /** The oldest engine, by its major version, that knows all of them. */
  engineMajor: number;
}

const none: NodeRequirements = { privileged: [], engineMajor: 0 };
export const requirementsOfOptions = memoized(readRequirements); // specs are immutable and shared by many tasks

function readRequirements({ ContainerSpec: container, Networks: networks }: TaskSpec): NodeRequirements {
  const options = Object.entries(container?.OptionLabels ?? {});
  const networkOptions = networks.flatMap(({ Options }) => Object.keys(Options));
  if (options.length + networkOptions.length === 0) return none;
  const privileged = options.filter(([label, value]) => containerOptionOf(label)?.isPrivileged(value));
  return {
    privileged: privileged.map(([label]) => label).sort(),
    engineMajor: Math.max(
      0,
      ...options.map(([label]) => containerOptionOf(label)?.engineMajor ?? 0),
      networkOptions.includes('gw-priority') ? 28 : 0,
      // Older engines know a single address for the container, which is that on its first network.
      networks.slice(1).some(({ Options }) => Options['mac-address'] !== undefined) ? 25 : 0,
    ),
  };
}

export function allowsPrivileged({ Spec, Description }: Node): boolean {
  return [Spec?.Labels, Description?.Engine?.Labels].some(allowPrivilegedLabel.read);
}
