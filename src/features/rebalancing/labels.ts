import { checkOneOf } from '../../model/validate/check.js';

/** In the labels of the cluster's spec: whether tasks move to nodes that have fewer. `off` in those of a service: its tasks stay. */
export const rebalancingLabel = 'shoal.rebalance';
export const rebalancingValues = ['on', 'off'] as const;

/** Throws `invalid-argument` on an unknown value. */
export function validateRebalancing(where: string, labels: Readonly<Record<string, string>>): void {
  const value = labels[rebalancingLabel];
  if (value !== undefined) checkOneOf(`${where}["${rebalancingLabel}"]`, value, rebalancingValues);
}
