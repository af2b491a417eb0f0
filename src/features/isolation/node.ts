import { messageOf, ShoalError } from '../../model/errors.js';
import { repositoryOf } from '../../model/service/image-name.js';
import { pullReference } from '../../worker/engine/docker-engine.js';
import type { StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { addressOfRepository } from '../image-updates/registry/address.js';
import { loginFor } from '../image-updates/registry/login.js';
import { machineRegistryReach } from '../image-updates/registry/machine/engine-reach.js';
import { RegistrySession } from '../image-updates/registry/session.js';
import { verifyImage } from './verify-image.js';

export const startPullVerifier: StartNodeFeature = ({ host, clock }) => {
  if (host?.engineAccess === undefined) return undefined;
  const reach = machineRegistryReach(host.engineAccess);
  return {
    async verifyPull(image, auth) {
      const address = addressOfRepository(repositoryOf(image));
      const [login, way] = [loginFor(address.registry, auth), await reach(address.registry)];
      const session = new RegistrySession({ address, login, way, memory: {}, now: () => clock.monotonic() });
      try {
        return await verifyImage(session, pullReference(image).tag);
      } catch (cause) {
        // As any failed pull. `unavailable` would mean the engine, and no other node's copy would be tried.
        throw new ShoalError('not-found', `this node could not verify the image: ${messageOf(cause)}`, { cause });
      }
    },
  };
};
