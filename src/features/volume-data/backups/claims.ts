import { isEnabled } from '../../../model/feature-level.js';
import type { FeatureClaims } from '../../../store/feature-claims.js';
import { clusterOf } from '../../../store/networks.js';
import { backupSecretNames } from './labels.js';

export const backupClaims: FeatureClaims = {
  usesSecret(staged, { Spec }, secret) {
    const exists = (name: string) => [...staged.list('Secret')].some((one) => one.Spec?.Name === name);
    const names = backupSecretNames(Spec?.Labels ?? {}, exists);
    return names.includes(secret.Spec?.Name ?? '') && isEnabled('volume-data', clusterOf(staged));
  },
};
