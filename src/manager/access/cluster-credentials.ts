import * as features from '../../features/claims.js';
import { secretNamesFor, versionOfLabel } from '../../model/service/stack-label.js';
import type { Secret, ServiceSpec } from '../../model/types.js';
import type { FeatureClaims } from '../../store/feature-claims.js';
import type { View } from '../../store/view.js';
import { featureClaimsOf } from './claims.js';

/** The name by which the cluster's settings use the secret, or its current version; undefined if they do not. */
export function credentialNameOf(view: View, secret: Secret | undefined): string | undefined {
  return Object.values<FeatureClaims>(features)
    .flatMap((one) => one.clusterCredentials?.(view) ?? [])
    .find((name) => name === secret?.Spec?.Name || name === secret?.Spec?.Labels[versionOfLabel]);
}

/** The cluster's credentials among the secrets that a service's labels name. */
export function credentialsInLabels(view: View, spec: ServiceSpec): string[] {
  return featureClaimsOf(spec)
    .filter(({ Kind }) => Kind === 'Secret')
    .map(({ Value }) => secretNamesFor(spec.Labels, Value).flatMap((name) => view.byName('Secret', name) ?? []))
    .flatMap(([secret]) => credentialNameOf(view, secret) ?? []);
}
