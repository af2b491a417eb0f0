import * as features from '../features/claims.js';
import { resolverRows } from '../features/https/acme/labels.js';
import { httpClaims } from '../features/https/claims.js';
import { httpSecretsOf } from '../features/https/routes/route-secrets.js';
import { backupClaims } from '../features/volume-data/backups/claims.js';
import type { Cluster } from '../model/types.js';
import type { FeatureClaims } from '../store/feature-claims.js';

// A Raft log has rejected entries too, and leaves some fields to the store. So an entry must be replayed by the rules of the level at which it was
// written, or the state would differ from the one that its release had. The rules of a released level never change.

export interface StoreRules {
  recordsAllocations: boolean;
  recordsReturns: boolean;
  recordsSilence: boolean;
  claims: readonly FeatureClaims[];
}

/** Of the cluster's secrets, level 4 protected only the one in `--acme-secret`. It knew no certificates of Traefik's routers. */
const claimsOfLevel4: readonly FeatureClaims[] = [
  {
    checkService: httpClaims.checkService,
    checkSecretUnused(staged, secret) {
      if (resolverRows.secret.read(staged.cluster()?.Spec?.Labels) === secret.Spec?.Name)
        httpClaims.checkSecretUnused!(staged, secret);
    },
    usesSecret(staged, { Spec }, secret) {
      const byName = (name: string) => [...staged.list('Secret')].find((one) => one.Spec?.Name === name);
      return httpSecretsOf(Spec?.Labels ?? {}, byName).some(({ ID }) => ID === secret.ID);
    },
  },
  { usesSecret: backupClaims.usesSecret },
];

const level2: StoreRules = { recordsAllocations: false, recordsReturns: false, recordsSilence: false, claims: [] };
const level3: StoreRules = { ...level2, recordsAllocations: true };
const level4: StoreRules = { ...level3, recordsReturns: true, claims: claimsOfLevel4 };
const today: StoreRules = { ...level4, recordsSilence: true, claims: Object.values<FeatureClaims>(features) };
const formerRules: Readonly<Record<number, StoreRules>> = { 2: level2, 3: level3, 4: level4 };

/** Level 2 was not recorded, nor was level 3 by its first builds. */
export const storedLevelOf = ({ FeatureLevel, LastAllocated }: Cluster): number =>
  FeatureLevel || (LastAllocated === null ? 2 : 3);

export const rulesOf = (cluster: Cluster | undefined): StoreRules =>
  (cluster && formerRules[storedLevelOf(cluster)]) ?? today;
