import { simulateAutoscaling } from './cluster/autoscaling/scenario.js';
import { simulateCanaries } from './cluster/canaries/scenario.js';
import { simulateFarApart } from './cluster/far-apart.js';
import { simulateFeatures } from './cluster/features/scenario.js';
import { simulateIdle } from './cluster/idle.js';
import { simulateLeases } from './cluster/leases/scenario.js';
import { simulateMassSilence } from './cluster/mass-silence/scenario.js';
import { simulateMoves } from './cluster/moves.js';
import { simulateOneOffTasks } from './cluster/one-off/scenario.js';
import { simulateOutages } from './cluster/outages/scenario.js';
import { simulateOwner } from './cluster/owner/scenario.js';
import { simulateProxies } from './cluster/proxies/scenario.js';
import { simulateRestarts } from './cluster/restarts/scenario.js';
import { simulate as simulateCluster } from './cluster/scenario.js';
import { simulateSchedules } from './cluster/schedules.js';
import { simulateUpgradeAll } from './cluster/upgrade-all/scenario.js';
import { simulateVolumeBackups } from './cluster/volume-copies/backups.js';
import { simulateVolumeCopies } from './cluster/volume-copies/disturbances.js';
import { simulateVolumeFailover } from './cluster/volume-copies/failover.js';
import { simulateMovesBesideFeatures } from './cluster/volume-moves/neighbours.js';
import { simulateVolumeMoves } from './cluster/volume-moves/scenario.js';
import { simulateVolumes } from './cluster/volumes.js';
import { simulateWithoutManagers } from './cluster/without-managers/scenario.js';
import { simulate as simulateRaft } from './raft/scenario.js';

/** Each runs one seed and returns what it counted. What goes wrong is thrown, with the command that repeats the seed. */
export const scenarios = {
  raft: simulateRaft,
  autoscaling: simulateAutoscaling,
  cluster: (seed: number) => simulateCluster(seed),
  services: (seed: number) => simulateCluster(seed, 'services'),
  placement: (seed: number) => simulateCluster(seed, 'placement'),
  canaries: simulateCanaries,
  clocks: (seed: number) => simulateCluster(seed, 'clocks'),
  upgrades: (seed: number) => simulateCluster(seed, 'upgrades'),
  'upgrade-all': simulateUpgradeAll,
  rebalancing: (seed: number) => simulateCluster(seed, 'rebalancing'),
  features: simulateFeatures,
  leases: simulateLeases,
  'mass-silence': simulateMassSilence,
  moves: simulateMoves,
  'one-off': simulateOneOffTasks,
  outages: simulateOutages,
  volumes: simulateVolumes,
  'volume-moves': simulateVolumeMoves,
  'volume-neighbours': simulateMovesBesideFeatures,
  'volume-copies': simulateVolumeCopies,
  'volume-failover': simulateVolumeFailover,
  'volume-backups': simulateVolumeBackups,
  owner: simulateOwner,
  idle: simulateIdle,
  far: simulateFarApart,
  proxies: simulateProxies,
  restarts: simulateRestarts,
  'without-managers': simulateWithoutManagers,
  schedules: (seed: number) => simulateSchedules(seed),
};

export type ScenarioName = keyof typeof scenarios;
