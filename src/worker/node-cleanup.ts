import type { Logger } from 'winston';
import { messageOf } from '../model/errors.js';
import { portsNetwork } from '../model/network/per-node-networks.js';
import { protectionLabel } from '../model/volume/copies.js';
import { labelNames } from './container/labels.js';
import type { Engine } from './engine/engine.js';
import { networkLabel } from './networks/network-labels.js';

/**
 * Removes the containers and bridges of the cluster from the engine when the node leaves. Never rejects: what cannot be removed is logged
 * together with the command that removes it.
 */
export async function cleanUpEngine(engine: Engine, nodeID: string, log: Logger): Promise<void> {
  for (const label of [labelNames.nodeID, protectionLabel]) {
    try {
      const containers = await engine.list({ [label]: nodeID });
      await Promise.all(containers.map(({ id }) => engine.remove(id)));
    } catch (error) {
      const byHand = `docker rm -f $(docker ps -aq --filter label=${label}=${nodeID})`;
      log.warn('could not remove the task containers of this node', { reason: messageOf(error), byHand });
    }
  }
  const failed = (error: unknown) => {
    const byHand = `docker network prune --filter label=${networkLabel}`;
    log.warn('could not remove the overlay networks of this node', { reason: messageOf(error), byHand });
  };
  await engine.removeNetwork(portsNetwork.name).catch(failed);
  const networks = await engine.networks(networkLabel).catch((error) => {
    failed(error);
    return [];
  });
  if (networks.length === 0) return;
  // Unmanaged containers stay, but their overlay networks are removed, as when a node leaves a Docker swarm.
  const containers = await engine.list({}).catch(() => []);
  for (const { id, name } of networks) {
    for (const one of containers) {
      if (one.networks.some((on) => on.id === id || on.name === name)) {
        await engine.disconnectNetwork(id, one.id).catch(failed);
      }
    }
    await engine.removeNetwork(id).catch(failed);
  }
}
