import type { Secret, Service } from '../model/types.js';
import type { StagedChanges } from './staged-changes.js';

/** A feature's line in src/features/claims.ts. It runs as an entry is applied, so every manager must get the same result. Checks call `reject`. */
export interface FeatureClaims {
  checkService?(staged: StagedChanges, service: Service): void;
  /** For uses by something other than a service. */
  checkSecretUnused?(staged: StagedChanges, secret: Secret): void;
  usesSecret?(staged: StagedChanges, service: Service, secret: Secret): boolean;
}
