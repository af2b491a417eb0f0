import * as features from '../../features/claims.js';
import { knownLabels } from '../../model/labels/label-table.js';
import { secretNamesFor, versionOfLabel } from '../../model/service/stack-label.js';
import type { ServiceSpec } from '../../model/types.js';
import type { FeatureClaims } from '../../store/feature-claims.js';
import { memoizedByState, type View } from '../../store/view.js';
import { featureClaimsOf } from './claims.js';

// The secrets of the cluster's settings. Only admins change them, or give them to a service.

const credentialsOf = memoizedByState((view) => [
  ...knownLabels('cluster', view.cluster()?.Spec?.Labels ?? {}).flatMap(({ row, text }) =>
    row.namesAdminSecret ? { name: text, row } : [],
  ),
  ...Object.values<FeatureClaims>(features)
    .flatMap((one) => one.clusterCredentials?.(view) ?? [])
    .map((name) => ({ name, row: undefined })),
]);

/** Also finds earlier versions, and secrets that do not exist yet. `row`: the setting that names it. */
export function findCredential(view: View, secretName: string | undefined) {
  const current = view.byName('Secret', secretName ?? '')?.Spec?.Labels[versionOfLabel];
  return credentialsOf(view).find(({ name }) => name === secretName || name === current);
}

/** The cluster's secrets that a service mounts or names in labels, each as DESCRIPTION=USE. */
export function credentialUsesOf(view: View, spec: ServiceSpec): string[] {
  const describe = (secretName: string | undefined, use = 'label') => {
    const found = findCredential(view, secretName);
    const purpose = found?.row?.main === 'shoal.backup' ? 'backups' : 'settings';
    return found ? `the secret ${found.name} of the cluster's ${purpose}=${use}` : [];
  };
  const mounted = spec.TaskTemplate?.ContainerSpec?.Secrets ?? [];
  return [
    ...mounted.flatMap(({ SecretID }) => describe(view.get('Secret', SecretID)?.Spec?.Name, 'mount')),
    ...featureClaimsOf(spec)
      .filter(({ Kind }) => Kind === 'Secret')
      .flatMap(({ Value, use }) => secretNamesFor(spec.Labels, Value).flatMap((name) => describe(name, use))),
  ];
}
