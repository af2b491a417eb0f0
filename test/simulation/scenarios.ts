import { simulateAutoscaling } from './cluster/autoscaling/scenario.js';
import { simulateCanaries } from './cluster/canaries/scenario.js';
import { simulateFarApart } from './cluster/far-apart.js';
import { simulateFeatures } from './cluster/features/scenario.js';
import { simulateIdle } from './cluster/idle.js';
import { simulateLeases } from './cluster/leases/scenario.js';
import { simulateMassSilence } from './cluster/mass-silence/scenario.js';
import { simulateMoves } from './cluster/moves.js';
import { simulateOneOffTasks } from './cluster/one-off/scenario.js';
import { oneOffStories } from './cluster/one-off/stories.js';
import { simulateOutages } from './cluster/outages/scenario.js';
import { simulateComposeTakeover } from './cluster/owner/compose-takeover.js';
import { containerFileStories } from './cluster/owner/container-file-stories.js';
import { newVolumeStories } from './cluster/owner/new-volume-stories.js';
import { simulateRecovery, simulateRecoveryWithTrash } from './cluster/owner/recovery.js';
import { simulateOwner } from './cluster/owner/scenario.js';
import { ownerStories } from './cluster/owner/stories.js';
import { simulateProxies } from './cluster/proxies/scenario.js';
import { probeStories } from './cluster/readiness/probe-stories.js';
import { readinessStories } from './cluster/readiness/stories.js';
import { simulateRestarts } from './cluster/restarts/scenario.js';
import { simulateCluster } from './cluster/scenario.js';
import { simulateSchedules } from './cluster/schedules.js';
import { simulateSoleWriter } from './cluster/sole-writer.js';
import { simulateStories } from './cluster/stories.js';
import { inWorld } from './cluster/turns.js';
import { simulateUpgradeAll } from './cluster/upgrade-all/scenario.js';
import { simulateVolumeBackups } from './cluster/volume-copies/backups.js';
import { simulateVolumeCopies } from './cluster/volume-copies/disturbances.js';
import { simulateVolumeFailover } from './cluster/volume-copies/failover.js';
import { simulateMovesBesideFeatures } from './cluster/volume-moves/neighbours.js';
import { simulateVolumeMoves } from './cluster/volume-moves/scenario.js';
import { simulateVolumes } from './cluster/volumes.js';
import { simulateFullDisk } from './cluster/without-managers/full-disk.js';
import { simulateWithoutManagers } from './cluster/without-managers/scenario.js';
import { simulateDeployments } from './deployments.js';
import { simulateRaft } from './raft/scenario.js';
import { simulateReleases } from './releases/scenario.js';
import type { Settings } from './settings.js';
import { simulateStackTransactions } from './stack-transactions.js';

/** Each runs one seed and returns what it counted. What goes wrong is thrown. */
export const scenarios = {
  raft: simulateRaft,
  autoscaling: inWorld(simulateAutoscaling),
  cluster: inWorld(simulateCluster('cluster')),
  services: inWorld(simulateCluster('services')),
  placement: inWorld(simulateCluster('placement')),
  canaries: inWorld(simulateCanaries),
  clocks: inWorld(simulateCluster('clocks')),
  upgrades: inWorld(simulateCluster('upgrades')),
  'upgrade-all': inWorld(simulateUpgradeAll),
  rebalancing: inWorld(simulateCluster('rebalancing')),
  features: inWorld(simulateFeatures),
  leases: inWorld(simulateLeases),
  'sole-writer': inWorld(simulateSoleWriter),
  'mass-silence': inWorld(simulateMassSilence),
  moves: inWorld(simulateMoves),
  'one-off': inWorld(simulateOneOffTasks),
  outages: inWorld(simulateOutages),
  volumes: inWorld(simulateVolumes),
  'volume-moves': inWorld(simulateVolumeMoves),
  'volume-neighbours': inWorld(simulateMovesBesideFeatures),
  'volume-copies': inWorld(simulateVolumeCopies),
  'volume-failover': inWorld(simulateVolumeFailover),
  'volume-backups': inWorld(simulateVolumeBackups),
  owner: inWorld(simulateOwner),
  'owner-stories': (seed) => inWorld(simulateStories(ownerStories))(seed, {}),
  'owner-recovery': inWorld(simulateRecovery),
  'owner-trash': inWorld(simulateRecoveryWithTrash),
  'owner-takeover': inWorld(simulateComposeTakeover),
  'new-volume': (seed) => inWorld(simulateStories(newVolumeStories))(seed, {}),
  'container-files': (seed) => inWorld(simulateStories(containerFileStories))(seed, {}),
  idle: inWorld(simulateIdle),
  far: inWorld(simulateFarApart),
  proxies: inWorld(simulateProxies),
  restarts: inWorld(simulateRestarts),
  'full-disk': inWorld(simulateFullDisk),
  'without-managers': inWorld(simulateWithoutManagers),
  schedules: inWorld(simulateSchedules),
  readiness: inWorld(simulateStories(readinessStories)),
  probes: (seed) => inWorld(simulateStories(probeStories))(seed, {}),
  'one-off-stories': inWorld(simulateStories(oneOffStories)),
  'stack-transactions': inWorld(simulateStackTransactions),
  deployments: simulateDeployments,
  releases: simulateReleases,
} satisfies Record<string, (seed: number, settings: Settings) => Promise<object>>;

export type ScenarioName = keyof typeof scenarios;
