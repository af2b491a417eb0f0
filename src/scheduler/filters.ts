import { requiredLevelOfSpec } from '../model/encoding/field-levels.js';
import { supportedLevelOf, versionOfLevel } from '../model/feature-level.js';
import { canEncrypt } from '../model/network/encrypted-networks.js';
import { constraintMatcher } from '../model/node/constraints.js';
import { diskTroubleOf, isLowOnDisk } from '../model/node/disks.js';
import { isPlatform } from '../model/node/platforms.js';
import { reason } from '../model/reasons/reasons.js';
import {
  allowPrivilegedLabel,
  allowsPrivileged,
  requirementsOfOptions,
} from '../model/service/container-options/node-requirements.js';
import { engineMajor, requiredEngineMajor } from '../model/service/engine-requirements.js';
import type { Node, Reason, TaskSpec } from '../model/types.js';
import { demandOf } from './demand.js';
import type { Candidate, NodePool } from './nodes.js';
import type { NodeExclusion } from './placement.js';

/**
 * A condition that a node must meet to get a task. `isStatic`: the answer stays the same throughout a batch; that of the others only ever turns
 * from yes to no, as the node fills up.
 *
 * To add one, list it in `placementFilters`, and
 *  - if it is static: add what it reads of the spec to `staticRequirementsKey` (node-class.ts), since specs with the same key share their nodes;
 *  - if it is not: list it in `capacityFilters`, too.
 *
 * Filters apply when a task is placed. A running task leaves its node only for constraints and reservations (`mustRelocate` in manager/reconcile), and
 * a global service gets a task on each available node that satisfies its constraints: one that fails another filter stays pending.
 */
export interface PlacementFilter {
  readonly isStatic: boolean;
  /** `present`: tasks of the service on the node. */
  passes(candidate: Candidate, present: number): boolean;
  /** Docker's message for the user when `nodes` nodes failed this filter. */
  text(nodes: number): string;
  /** The same as data. No fact may change with a node's load: each change is written to every task that waits. */
  reasons(nodes: readonly Node[]): Reason[];
}

/** What filters ask about the cluster as a whole. */
export type PoolProperties = Pick<NodePool, 'encryptedNetworks' | 'announcesGPUs'>;

/** The filters for all tasks of a spec. */
export function placementFilters(
  spec: TaskSpec,
  { encryptedNetworks, announcesGPUs }: PoolProperties,
): PlacementFilter[] {
  // In Docker's order: a node is counted for the first filter that it fails.
  return [
    ready,
    diskSpace,
    resources(spec),
    featureLevel(spec),
    engineVersion(spec),
    privileges(spec),
    announcedGPUs(spec, announcesGPUs),
    plugins(spec),
    encryption(spec, encryptedNetworks),
    constraints(spec),
    platform(spec),
    hostPorts(spec),
    maxReplicas(spec),
  ].filter((filter) => filter !== undefined);
}

/** The static filters, without the one for whether the node is available now. */
export function eligibilityFilters(spec: TaskSpec, nodePool: PoolProperties): PlacementFilter[] {
  return placementFilters(spec, nodePool).filter((filter) => filter.isStatic && filter !== ready);
}

/** The filters for a node that has the task's image already. A container needs only kilobytes, so its disk only has to be writable. */
export function restartFilters(spec: TaskSpec, nodePool: PoolProperties): PlacementFilter[] {
  return placementFilters(spec, nodePool).map((filter) => (filter === diskSpace ? writableDisk : filter));
}

export function exclusionFilters(exclusions: readonly NodeExclusion[] = []): PlacementFilter[] {
  return exclusions.map(({ nodeIDs, why }) => ({
    isStatic: true,
    passes: ({ node }) => !nodeIDs.has(node.ID),
    text: () => why.text,
    reasons: () => why.reasons,
  }));
}

/** The filters that are not static. */
export function capacityFilters(spec: TaskSpec): PlacementFilter[] {
  return [resources(spec), hostPorts(spec), maxReplicas(spec)].filter((filter) => filter !== undefined);
}

const ready: PlacementFilter = {
  isStatic: true,
  passes: (candidate) => candidate.isSchedulable,
  text: (nodes) => `${nodesOf(nodes)} not available for new tasks`,
  reasons: (nodes) => [reason('node-unavailable', {}, nodes)],
};

const diskSpace: PlacementFilter = {
  isStatic: true,
  passes: ({ node }) => !isLowOnDisk(node),
  text: (nodes) => `insufficient disk space on ${nodesOf(nodes)}`,
  reasons: (nodes) => [reason('disk-space', {}, nodes)],
};

const writableDisk: PlacementFilter = { ...diskSpace, passes: ({ node }) => diskTroubleOf(node) !== 'read-only disk' };

function resources(spec: TaskSpec): PlacementFilter | undefined {
  const demand = demandOf(spec);
  if (demand.nanoCPUs === 0 && demand.memory_bytes === 0 && demand.generic.length === 0 && !demand.gpus)
    return undefined;
  return {
    isStatic: false,
    passes: (candidate) => candidate.hasResources(demand),
    text: (nodes) => `insufficient resources on ${nodesOf(nodes)}`,
    reasons: (nodes) => [
      reason('resources', { nanoCPUs: String(demand.nanoCPUs), memoryBytes: String(demand.memory_bytes) }, nodes),
    ],
  };
}

/** An older build would ignore the fields that it does not know. */
function featureLevel(spec: TaskSpec): PlacementFilter | undefined {
  const level = requiredLevelOfSpec(spec);
  if (level === 0) return undefined;
  return {
    isStatic: true,
    passes: ({ node }) => supportedLevelOf(node) >= level,
    text: (nodes) => `shoal ${versionOfLevel(level)} or newer needed on ${nodesOf(nodes)}`,
    reasons: (nodes) => [reason('shoal-version', { version: versionOfLevel(level) }, nodes)],
  };
}

function engineVersion(spec: TaskSpec): PlacementFilter | undefined {
  const major = requiredEngineMajor(spec);
  if (major === 0) return undefined;
  return {
    isStatic: true,
    passes: ({ node }) => engineMajor(node) >= major,
    text: (nodes) => `Docker Engine ${major}.0 or newer needed on ${nodesOf(nodes)}`,
    reasons: (nodes) => [reason('engine-version', { version: `${major}.0` }, nodes)],
  };
}

/** Docker's Swarm mode cannot run such containers at all, so nodes must allow them first. */
function privileges(spec: TaskSpec): PlacementFilter | undefined {
  const { privileged } = requirementsOfOptions(spec);
  if (privileged.length === 0) return undefined;
  return {
    isStatic: true,
    passes: ({ node }) => allowsPrivileged(node),
    text: (nodes) =>
      `${privileged.join(', ')} not allowed on ${nodesOf(nodes)} without the node label ${allowPrivilegedLabel}=true`,
    reasons: (nodes) => [reason('privileges', { options: privileged.join() }, nodes)],
  };
}

function announcedGPUs(spec: TaskSpec, announcesGPUs: boolean): PlacementFilter | undefined {
  if (!announcesGPUs || demandOf(spec).gpus === undefined) return undefined;
  return {
    isStatic: true,
    passes: ({ gpuKind }) => gpuKind !== undefined,
    text: (nodes) => `no GPU on ${nodesOf(nodes)}`,
    reasons: (nodes) => [reason('gpu', {}, nodes)],
  };
}

function plugins(spec: TaskSpec): PlacementFilter | undefined {
  const volumeDrivers = requiredVolumePlugins(spec);
  const logDriver = spec.LogDriver?.Name ?? '';
  const needsLog = logDriver !== '' && logDriver !== 'none';
  if (volumeDrivers.length === 0 && !needsLog) return undefined;
  return {
    isStatic: true,
    passes({ node }) {
      if (!volumeDrivers.every((name) => hasPlugin(node, 'Volume', name))) return false;
      // An engine that lists no log drivers at all does not report them, so any may exist.
      return !needsLog || !listsPlugins(node, 'Log') || hasPlugin(node, 'Log', logDriver);
    },
    text: (nodes) => `missing plugin on ${nodesOf(nodes)}`,
    reasons: (nodes) => [
      reason('plugin', { plugins: [...volumeDrivers, ...(needsLog ? [logDriver] : [])].join() }, nodes),
    ],
  };
}

function encryption(spec: TaskSpec, encryptedNetworks: ReadonlySet<string>): PlacementFilter | undefined {
  if (!needsEncryption(spec, encryptedNetworks)) return undefined;
  return {
    isStatic: true,
    passes: ({ node }) => canEncrypt(node),
    text: (nodes) => `encrypted networks not supported by the kernel on ${nodesOf(nodes)}`,
    reasons: (nodes) => [reason('encryption', {}, nodes)],
  };
}

export function needsEncryption(spec: TaskSpec, encryptedNetworks: ReadonlySet<string>): boolean {
  return encryptedNetworks.size > 0 && spec.Networks.some(({ Target }) => encryptedNetworks.has(Target));
}

function constraints(spec: TaskSpec): PlacementFilter | undefined {
  const expressions = spec.Placement?.Constraints ?? [];
  if (expressions.length === 0) return undefined;
  const matches = constraintMatcher(expressions);
  return {
    isStatic: true,
    passes: (candidate) => matches(candidate.node),
    text: (nodes) => `scheduling constraints not satisfied on ${nodesOf(nodes)}`,
    reasons(nodes) {
      const matchers = expressions.map((one) => constraintMatcher([one]));
      const firstUnmet = nodes.map((node) => matchers.findIndex((holds) => !holds(node)));
      return expressions
        .map((constraint, at) =>
          reason(
            'constraint',
            { constraint },
            nodes.filter((_, node) => firstUnmet[node] === at),
          ),
        )
        .filter(({ NodeCount }) => NodeCount > 0);
    },
  };
}

function platform(spec: TaskSpec): PlacementFilter | undefined {
  const platforms = spec.Placement?.Platforms ?? [];
  if (platforms.length === 0) return undefined;
  return {
    isStatic: true,
    passes: ({ node }) => platforms.some((required) => isPlatform(node.Description?.Platform ?? null, required)),
    text: (nodes) => `unsupported platform on ${nodesOf(nodes)}`,
    reasons: (nodes) => [
      reason('platform', { platforms: platforms.map((one) => `${one.OS}/${one.Architecture}`).join() }, nodes),
    ],
  };
}

function hostPorts(spec: TaskSpec): PlacementFilter | undefined {
  const demand = demandOf(spec);
  if (demand.hostPorts.length === 0) return undefined;
  return {
    isStatic: false,
    passes: (candidate) => candidate.hasHostPorts(demand),
    text: (nodes) => `host-mode port already in use on ${nodesOf(nodes)}`,
    reasons: (nodes) => [reason('host-port', { ports: demand.hostPorts.join() }, nodes)],
  };
}

function maxReplicas(spec: TaskSpec): PlacementFilter | undefined {
  const limit = spec.Placement?.MaxReplicas ?? 0;
  if (limit === 0) return undefined;
  return {
    isStatic: false,
    passes: (_candidate, present) => present < limit,
    text: () => 'max replicas per node limit exceed',
    reasons: (nodes) => [reason('max-replicas', { limit: String(limit) }, nodes)],
  };
}

/** Volume drivers, besides the engine's own, that the task's mounts name. */
export function requiredVolumePlugins(spec: TaskSpec): string[] {
  const names: string[] = [];
  for (const mount of spec.ContainerSpec?.Mounts ?? []) {
    const name = mount.Type === 'volume' ? (mount.VolumeOptions?.DriverConfig?.Name ?? '') : '';
    if (name !== '' && name !== 'local') names.push(name);
  }
  return names;
}

function hasPlugin(node: Node, type: string, name: string): boolean {
  const named = name.includes(':') ? name : `${name}:latest`;
  return (node.Description?.Engine?.Plugins ?? []).some(
    (plugin) => plugin.Type === type && (plugin.Name === name || plugin.Name === named),
  );
}

function listsPlugins(node: Node, type: string): boolean {
  return (node.Description?.Engine?.Plugins ?? []).some((plugin) => plugin.Type === type);
}

function nodesOf(count: number): string {
  return count === 1 ? '1 node' : `${count} nodes`;
}
