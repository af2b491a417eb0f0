import type { FeatureClaims } from '../../../store/feature-claims.js';
import { reject } from '../../../store/rejection.js';
import { clusterSecretNames } from './cluster-labels.js';
import { backupLabels, backupSecretNames } from './labels.js';
import { isOldPassword } from './passwords/old-passwords.js';

export const backupClaims: FeatureClaims = {
  claimsOf: ({ Labels }) =>
    [backupLabels.password, backupLabels.credentials]
      .flatMap((row) => row.read(Labels) ?? [])
      .map((Value) => ({
        Kind: 'Secret',
        Value,
        use: `backups to ${Labels[backupLabels.times.name] && Labels[backupLabels.repository.name]}`,
      })),
  clusterCredentials: (view) => [...view.list('Secret')].map(({ Spec }) => Spec?.Name ?? '').filter(isOldPassword),
  checkSecretUnused(staged, { Spec }) {
    if (clusterSecretNames(staged.cluster()?.Spec?.Labels).includes(Spec?.Name ?? ''))
      reject(
        'invalid-argument',
        `secret '${Spec?.Name}' is in use by the cluster's backups. To replace it, create a secret with a new name, and select that with "shoal swarm update". That does not change the password of a repository: see "shoal volume rotate-password --help"`,
      );
  },
  usesSecret(staged, { Spec }, secret) {
    const exists = (name: string) => [...staged.list('Secret')].some((one) => one.Spec?.Name === name);
    const names = backupSecretNames(Spec?.Labels ?? {}, exists);
    return names.includes(secret.Spec?.Name ?? '');
  },
};
