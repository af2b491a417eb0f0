import type { Logger } from 'winston';
import { codeOf, ShoalError } from '../../model/errors.js';
import { segmentsOf } from '../../model/network/subnets.js';
import type { Network } from '../../model/types.js';
import type { KernelNetworks } from '../../network/kernel/kernel-networks.js';
import type { Engine } from '../engine/engine.js';
import type { EngineNetwork, NetworkConfig } from '../engine/engine-networks.js';
import { bridgeConfigs, isIsolated } from './bridge-config.js';
import { networkLabel, segmentLabel } from './network-labels.js';
import { type BridgeReplacement, replaceBridge } from './replace-bridge.js';

export interface EngineBridgesOptions {
  engine: Engine;
  kernel: KernelNetworks;
  /** Throws if the bridges must not be created on this node. */
  check(network: Network): Promise<void>;
  /** As of the last connection to it; '' before. */
  engineVersion: string;
  whileChanging: BridgeReplacement['whileChanging'];
  log: Logger;
}

/**
 * Returns the engine's bridges of a network in the order of its segments. Creates missing ones, and replaces those that the engine isolates
 * since it was upgraded. Throws `not-supported` if this node cannot provide the network, else the engine's errors.
 */
export async function ensureBridges(network: Network, options: EngineBridgesOptions): Promise<EngineNetwork[]> {
  const existing = await options.engine.networks(`${networkLabel}=${network.ID}`);
  const known = segmentsOf(network).map((_, at) =>
    existing.find(({ labels }) => (labels[segmentLabel] ?? '0') === String(at)),
  );
  if (known.length === 0) throw new ShoalError('not-supported', `network ${network.Spec?.Name}: it has no subnet`);
  const isThere = (bridge: EngineNetwork | undefined): bridge is EngineNetwork => bridge !== undefined;
  if (!known.every(isThere)) return createMissing(network, known, options);
  return known.some((bridge) => isIsolated(bridge, options.engineVersion))
    ? replaceIsolated(network, known, options)
    : known;
}

async function replaceIsolated(
  network: Network,
  known: readonly EngineNetwork[],
  { engine, engineVersion, kernel, whileChanging, log }: EngineBridgesOptions,
): Promise<EngineNetwork[]> {
  const configs = bridgeConfigs(network, engineVersion, await kernel.prepare(network));
  const bridges: EngineNetwork[] = [];
  for (const [at, bridge] of known.entries()) {
    const create = () => createEngineNetwork(configs[at]!, network.ID, engine);
    const isOutdated = isIsolated(bridge, engineVersion);
    bridges.push(isOutdated ? await replaceBridge(bridge, create, { engine, whileChanging }) : bridge);
  }
  log.info('overlay network created again for the new version of the engine', {
    network: network.Spec?.Name,
    version: engineVersion,
  });
  await kernel.refresh();
  return bridges;
}

async function createMissing(
  network: Network,
  known: readonly (EngineNetwork | undefined)[],
  { engine, kernel, check, log }: EngineBridgesOptions,
): Promise<EngineNetwork[]> {
  await check(network);
  const { version } = await engine.info();
  const mtu = await kernel.prepare(network).catch((error) => {
    if (!(error instanceof ShoalError)) throw error;
    throw new ShoalError(error.code, `network ${network.Spec?.Name}: ${error.message}`);
  });
  const bridges: EngineNetwork[] = [];
  for (const [at, config] of bridgeConfigs(network, version, mtu).entries()) {
    bridges.push(known[at] ?? (await createEngineNetwork(config, network.ID, engine)));
  }
  log.info('overlay network created on this node', { network: network.Spec?.Name, id: network.ID });
  await kernel.refresh();
  return bridges;
}

/** If the user has a network of the same name, ours gets another one: it is identified by its label. */
export async function createEngineNetwork(
  config: NetworkConfig,
  networkID: string,
  engine: Engine,
): Promise<EngineNetwork> {
  const { Name: name, Labels: labels, Options: options } = config;
  try {
    return { id: await engine.createNetwork(config), name, labels, options };
  } catch (error) {
    if (codeOf(error) !== 'name-conflict') throw error;
    const Name = `${name}.${networkID}`;
    return { id: await engine.createNetwork({ ...config, Name }), name: Name, labels, options };
  }
}

/**
 * Removes bridges of deleted overlay networks if they caused `error`. Returns whether any were removed. Throws `unavailable` while their
 * containers are still being stopped.
 */
export async function removeObsolete(
  network: Network,
  error: unknown,
  options: {
    engine: Engine;
    isObsolete: (networkID: string) => boolean;
    remove: (id: string, networkID: string) => Promise<boolean>;
  },
): Promise<boolean> {
  if (!(error instanceof ShoalError) || !/overlap|conflict|exist|in use|already using/i.test(error.message))
    return false;
  const existing = await options.engine.networks(networkLabel);
  const obsolete = existing.filter(({ labels }) => options.isObsolete(labels[networkLabel] ?? ''));
  for (const { id, labels } of obsolete) {
    if (await options.remove(id, labels[networkLabel] ?? '')) continue;
    const reason = `${error.message} (a deleted network still has containers on this node)`;
    throw new ShoalError('unavailable', `network ${network.Spec?.Name}: ${reason}`);
  }
  return obsolete.length > 0;
}
