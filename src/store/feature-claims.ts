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
  /** How the object has it, such as the mode of a port. An exception that an admin has made holds only for the same use. */
  use?: string;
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
  /** Likewise: the secrets that the cluster's settings use, in addition to those of labels with `namesAdminSecret`. */
  clusterCredentials?(view: View): string[];
}
