import type { Secret, Service, ServiceSpec } from '../model/types.js';
import type { StagedChanges } from './staged-changes.js';
import type { View } from './view.js';

/** Capitalised: the name of such an object. `repository`: of an image that is pulled with credentials. */
export type ClaimKind = 'Service' | 'Network' | 'Secret' | 'Config' | 'port' | 'subnet' | 'dns' | 'host' | 'repository';

/** Something that an object has or relies on, and that access tokens of other stacks must not take. */
export interface HeldClaim {
  Kind: ClaimKind;
  Value: string;
  /** The store refuses a second object that has it in the same way. */
  isUnique?: boolean;
  /** Of a DNS name. */
  networkID?: string;
}

/** A feature's line in src/features/claims.ts. It runs as an entry is applied, so every manager must get the same result. Checks call `reject`. */
export interface FeatureClaims {
  checkService?(staged: StagedChanges, service: Service): void;
  /** For uses by something other than a service. */
  checkSecretUnused?(staged: StagedChanges, secret: Secret): void;
  usesSecret?(staged: StagedChanges, service: Service, secret: Secret): boolean;
  /** For the rights of access tokens, not for the store. */
  claimsOf?(spec: ServiceSpec): HeldClaim[];
  /** Likewise: the names of secrets that only admins may change, or give to a service. */
  clusterCredentials?(view: View): string[];
}
