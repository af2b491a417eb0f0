/** The labels by which an update tries a few tasks before it replaces the others. */
export const canaryLabels = {
  replicas: 'shoal.canary.replicas',
  share: 'shoal.canary.share',
  duration: 'shoal.canary.duration',
  tolerance: 'shoal.canary.tolerance',
  minRequests: 'shoal.canary.min-requests',
  promote: 'shoal.canary.promote',
} as const;

export type CanaryOption = keyof typeof canaryLabels;

export const canaryDefaults: Readonly<Record<CanaryOption, string>> = {
  replicas: '0',
  share: '10%',
  duration: '1m',
  tolerance: '1%',
  minRequests: '0',
  promote: 'auto',
};

export const promotionModes = ['auto', 'manual'] as const;
