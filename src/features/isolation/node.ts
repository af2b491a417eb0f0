import type { StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { machineRegistryReach } from '../image-updates/registry/machine/engine-reach.js';
import { type PullSettings, pullVerifier } from './pull-verifier.js';

export const startPullVerifier: StartNodeFeature = ({ host, images, clock }) => {
  const engine = host?.engineAccess;
  if (engine === undefined) return undefined;
  return {
    verifyPull: pullVerifier({
      reach: machineRegistryReach(engine),
      engineInfo: () => engine.request<PullSettings>('info', 'GET', '/info'),
      records: images?.verifiedLayers,
      now: () => clock.monotonic(),
    }),
  };
};
