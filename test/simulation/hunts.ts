import { autoscalingMutants } from './cluster/autoscaling/mutants.js';
import { canaryMutants } from './cluster/canaries/mutants.js';
import { farApartMutants } from './cluster/far-apart-mutants.js';
import { featureMutants } from './cluster/features/mutants.js';
import { leaseMutants } from './cluster/leases/mutants.js';
import { massSilenceMutants } from './cluster/mass-silence/mutants.js';
import {
  idleMutants,
  rebalancingMutants,
  schedulesMutants,
  servicesMutants,
  upgradesMutants,
} from './cluster/mutants.js';
import { oneOffMutants } from './cluster/one-off/mutants.js';
import { outageMutants } from './cluster/outages/mutants.js';
import { ownerMutants, recoveryMutants } from './cluster/owner/mutants.js';
import { placementMutants } from './cluster/placement-mutants.js';
import { proxyMutants } from './cluster/proxies/mutants.js';
import { restartMutants } from './cluster/restarts/mutants.js';
import { backupMutants, copyMutants, failoverMutants } from './cluster/volume-copies/mutants.js';
import { neighbourMutants, volumeMoveMutants } from './cluster/volume-moves/mutants.js';
import { soleWriterMutants, volumeMutants } from './cluster/volume-mutants.js';
import { withoutManagersMutants } from './cluster/without-managers/mutants.js';
import type { Mutant } from './mutants.js';
import { raftMutants } from './raft/mutants.js';
import { releaseMutants } from './releases/mutants.js';
import type { ScenarioName } from './scenarios.js';

interface Hunt {
  mutants: readonly Mutant[];
  /** The directory that their files are in. */
  source: string;
  /** The seeds from 1 to this one are tried. */
  seeds: number;
  scenario: ScenarioName;
}

/** The deliberate bugs by kind, with the scenario that has to find them. */
export const hunts: Record<string, Hunt> = {
  raft: { mutants: raftMutants, source: 'src/raft', seeds: 1000, scenario: 'raft' },
  services: { mutants: servicesMutants, source: 'src', seeds: 60, scenario: 'clocks' }, // the one that asks for most
  autoscaling: { mutants: autoscalingMutants, source: 'src', seeds: 20, scenario: 'autoscaling' },
  placement: { mutants: placementMutants, source: 'src', seeds: 100, scenario: 'placement' },
  canaries: { mutants: canaryMutants, source: 'src', seeds: 40, scenario: 'canaries' },
  features: { mutants: featureMutants, source: 'src', seeds: 100, scenario: 'features' },
  upgrades: { mutants: upgradesMutants, source: 'src', seeds: 60, scenario: 'upgrades' },
  rebalancing: { mutants: rebalancingMutants, source: 'src', seeds: 20, scenario: 'moves' },
  outages: { mutants: outageMutants, source: 'src', seeds: 5, scenario: 'outages' },
  'mass-silence': { mutants: massSilenceMutants, source: 'src', seeds: 10, scenario: 'mass-silence' },
  'one-off': { mutants: oneOffMutants, source: 'src', seeds: 20, scenario: 'one-off' },
  leases: { mutants: leaseMutants, source: 'src', seeds: 20, scenario: 'leases' },
  'sole-writer': { mutants: soleWriterMutants, source: 'src', seeds: 20, scenario: 'sole-writer' },
  proxies: { mutants: proxyMutants, source: 'src', seeds: 20, scenario: 'proxies' },
  restarts: { mutants: restartMutants, source: 'src', seeds: 20, scenario: 'restarts' },
  'without-managers': { mutants: withoutManagersMutants, source: 'src', seeds: 12, scenario: 'without-managers' },
  volumes: { mutants: volumeMutants, source: 'src', seeds: 40, scenario: 'volumes' },
  'volume-moves': { mutants: volumeMoveMutants, source: 'src', seeds: 20, scenario: 'volume-moves' },
  'volume-neighbours': { mutants: neighbourMutants, source: 'src', seeds: 100, scenario: 'volume-neighbours' },
  'volume-copies': { mutants: copyMutants, source: 'src', seeds: 40, scenario: 'volume-copies' },
  'volume-failover': { mutants: failoverMutants, source: 'src', seeds: 12, scenario: 'volume-failover' },
  'volume-backups': { mutants: backupMutants, source: 'src', seeds: 30, scenario: 'volume-backups' },
  owner: { mutants: ownerMutants, source: 'src', seeds: 40, scenario: 'owner' },
  'owner-recovery': { mutants: recoveryMutants, source: 'src', seeds: 100, scenario: 'owner-recovery' },
  far: { mutants: farApartMutants, source: 'src', seeds: 20, scenario: 'far' },
  idle: { mutants: idleMutants, source: 'src', seeds: 30, scenario: 'idle' },
  releases: { mutants: releaseMutants, source: 'src', seeds: 10, scenario: 'releases' },
  schedules: { mutants: schedulesMutants, source: 'src', seeds: 5, scenario: 'schedules' },
};

export const allMutants = Object.entries(hunts).flatMap(([kind, { mutants, source, ...hunt }]) =>
  mutants.map((mutant) => ({ kind, ...hunt, ...mutant, file: `${source}/${mutant.file}` })),
);

export type HuntedMutant = (typeof allMutants)[number];
