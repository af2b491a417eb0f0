import type { ProtectionEngine } from '../../../../src/features/volume-data/protection/volume-protection.js';
import type { VolumeDisk } from './volume-disk.js';

/** Like the real container, it outlasts the daemon and a reboot. */
export function simulatedProtection(disk: VolumeDisk): ProtectionEngine {
  const { volumes } = disk.engine;
  return {
    volumes: { create: async (volume) => volumes.create(volume), remove: async (name) => volumes.remove(name) },
    protectedNames: async () => [...disk.protectedNames],
    protect: async (names) => {
      disk.protectedNames = names;
    },
  };
}
