import type { DaemonFeature } from '../../daemon/daemon-feature.js';
import { machineRegistryReach } from './registry/machine/engine-reach.js';

export const imageUpdateDaemon: DaemonFeature = {
  start: ({ engine }) => ({ outside: { reachRegistry: machineRegistryReach(engine) } }),
};
