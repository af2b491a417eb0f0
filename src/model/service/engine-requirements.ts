import { abbreviatedList, nodeDisplayName } from '../node/node-names.js';
import type { Mount, Node, TaskSpec } from '../types.js';
import { requirementsOfOptions } from './container-options/node-requirements.js';

// Docker's engines ignore options that are newer than themselves. Where that would give a container more than it may have, its tasks run only on
// engines that know the option; where it is harmless, the user gets a warning.

interface DescribedEngine {
  Description?: { Engine?: { EngineVersion: string } | null } | null | undefined;
}

/** Major version of the node's engine; the newest possible if it is not known. */
export function engineMajor({ Description }: DescribedEngine): number {
  return Number.parseInt(Description?.Engine?.EngineVersion ?? '', 10) || Number.POSITIVE_INFINITY;
}

/** The oldest engine, by its major version, that runs the task as it is specified; 0 if all do. */
export function requiredEngineMajor(spec: TaskSpec): number {
  const mounts = (spec.ContainerSpec?.Mounts ?? []).map(requiredByMount);
  return Math.max(requirementsOfOptions(spec).engineMajor, ...mounts);
}

function requiredByMount({ Type, BindOptions, VolumeOptions }: Mount): number {
  if (Type === 'image') return 28; // older ones refuse it
  if (VolumeOptions?.Subpath) return 26; // older ones mount the whole volume
  return BindOptions?.ReadOnlyForceRecursive ? 25 : 0; // older ones leave mounts below the folder writable
}

/** What engines of the cluster will ignore, for the user. */
export function ignoredOptionWarnings(spec: TaskSpec, nodes: Iterable<Node>): string[] {
  if (!spec.ContainerSpec?.Healthcheck?.StartInterval) return [];
  const older = [...nodes].filter((node) => engineMajor(node) < 25);
  if (older.length === 0) return [];
  const names = abbreviatedList(older.map(nodeDisplayName));
  return [
    `Healthcheck.StartInterval has no effect on engines before 25.0, which use Interval from the start: ${names}`,
  ];
}
