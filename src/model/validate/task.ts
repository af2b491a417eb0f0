import { messageOf } from '../errors.js';
import { parseConstraints } from '../node/constraints.js';
import type {
  GenericResource,
  NetworkAttachmentConfig,
  Placement,
  ResourceRequirements,
  RestartPolicy,
  TaskSpec,
} from '../types.js';
import {
  checkLabels,
  checkNoControlCharacters,
  checkNotNegative,
  checkOneOf,
  checkRange,
  fail,
  failWith,
  quotedValue,
} from './check.js';
import { checkContainer } from './container.js';

/** The lowest limits, as in SwarmKit: the kernel accepts none below. */
const nanoCPUsMin = 1_000_000;
const memoryMin_bytes = 4 * 1024 * 1024;

export function checkTaskTemplate(where: string, spec: TaskSpec): void {
  if (spec.PluginSpec || spec.Runtime === 'plugin') {
    fail(`${where}.Runtime`, 'plugins as services are not supported; use container', 'not-supported');
  }
  if (spec.Runtime !== '' && spec.Runtime !== 'container') failWith('unsupported runtime', `${where}.Runtime`);
  if (spec.NetworkAttachmentSpec || !spec.ContainerSpec) {
    failWith('mismatched Runtime and *Spec fields', `${where}.ContainerSpec`);
  }
  checkContainer(`${where}.ContainerSpec`, spec.ContainerSpec);
  if (spec.Resources) checkResources(`${where}.Resources`, spec.Resources);
  if (spec.RestartPolicy) checkRestartPolicy(`${where}.RestartPolicy`, spec.RestartPolicy);
  if (spec.Placement) checkPlacement(`${where}.Placement`, spec.Placement);
  checkNetworkAttachments(`${where}.Networks`, spec.Networks);
  if (spec.LogDriver) {
    checkNoControlCharacters(`${where}.LogDriver.Name`, spec.LogDriver.Name);
    checkLabels(`${where}.LogDriver.Options`, spec.LogDriver.Options);
  }
}

function checkResources(where: string, resources: ResourceRequirements): void {
  const { Limits: limits, Reservations: reservations } = resources;
  for (const [name, part] of [
    ['Limits', limits],
    ['Reservations', reservations],
  ] as const) {
    if (!part) continue;
    if (part.NanoCPUs !== 0 && part.NanoCPUs < nanoCPUsMin) {
      failWith(`invalid cpu value ${part.NanoCPUs / 1e9}: Must be at least 0.001`, `${where}.${name}.NanoCPUs`);
    }
    if (part.MemoryBytes !== 0 && part.MemoryBytes < memoryMin_bytes) {
      failWith(`invalid memory value ${part.MemoryBytes}: Must be at least 4MiB`, `${where}.${name}.MemoryBytes`);
    }
  }
  checkSwap(where, resources);
  for (const [at, resource] of (reservations?.GenericResources ?? []).entries()) {
    checkGenericResource(`${where}.Reservations.GenericResources[${at}]`, resource);
  }
}

function checkSwap(
  where: string,
  { Limits: limits, SwapBytes: swap, MemorySwappiness: swappiness }: ResourceRequirements,
): void {
  if (swap !== undefined && swap < -1) fail(`${where}.SwapBytes`, `${swap} must be -1 (unlimited swap) or more`);
  if (swap !== undefined && !limits?.MemoryBytes)
    fail(`${where}.SwapBytes`, 'can only be used together with a memory limit');
  if (swappiness !== undefined) checkRange(`${where}.MemorySwappiness`, swappiness, -1, 100);
}

function checkGenericResource(where: string, resource: GenericResource): void {
  const { NamedResourceSpec: named, DiscreteResourceSpec: counted } = resource;
  if ((named === null) === (counted === null)) {
    fail(where, 'must have exactly one of NamedResourceSpec and DiscreteResourceSpec');
  }
  const kind = named?.Kind ?? counted?.Kind ?? '';
  if (kind === '') fail(`${where}.Kind`, 'must not be empty');
  checkNoControlCharacters(`${where}.Kind`, kind);
  if (counted) checkNotNegative(`${where}.DiscreteResourceSpec.Value`, counted.Value);
}

function checkRestartPolicy(where: string, policy: RestartPolicy): void {
  const words = `invalid RestartCondition: ${quotedValue(policy.Condition)}`;
  checkOneOf(`${where}.Condition`, policy.Condition, ['', 'none', 'on-failure', 'any'], words);
  if ((policy.Delay ?? 0) < 0) failWith('TaskSpec: restart-delay cannot be negative', `${where}.Delay`);
  if ((policy.Window ?? 0) < 0) failWith('TaskSpec: restart-window cannot be negative', `${where}.Window`);
}

function checkPlacement(where: string, placement: Placement): void {
  for (const [at, constraint] of placement.Constraints.entries()) {
    const path = `${where}.Constraints[${at}]`;
    checkNoControlCharacters(path, constraint);
    try {
      parseConstraints([constraint]);
    } catch (thrown) {
      failWith(messageOf(thrown), path);
    }
  }
  for (const [at, { Spread: spread }] of placement.Preferences.entries()) {
    const path = `${where}.Preferences[${at}].Spread.SpreadDescriptor`;
    if (!spread || spread.SpreadDescriptor === '') fail(path, 'must be a node attribute, such as node.labels.zone');
    checkNoControlCharacters(path, spread.SpreadDescriptor);
  }
}

/** Whether the networks exist is checked against the store, not here. */
export function checkNetworkAttachments(where: string, networks: readonly NetworkAttachmentConfig[]): void {
  const targets = new Set<string>();
  for (const [at, network] of networks.entries()) {
    const path = `${where}[${at}]`;
    if (network.Target === '') fail(`${path}.Target`, 'must be the name or id of a network');
    if (targets.has(network.Target)) fail(`${path}.Target`, `${quotedValue(network.Target)} is attached twice`);
    targets.add(network.Target);
    checkNoControlCharacters(`${path}.Target`, network.Target);
    for (const [alias, name] of network.Aliases.entries()) checkNoControlCharacters(`${path}.Aliases[${alias}]`, name);
    checkLabels(`${path}.DriverOpts`, network.DriverOpts);
  }
}
