import type { ServiceRules } from '../../../manager/services/service-rules.js';
import { recoveryLabels } from '../../../model/recovery.js';

export const recoveryRules: ServiceRules = {
  /** Only the value "off" ends a hold: stack files and former specs lack the label. */
  updated(after, { before, given }) {
    const { name } = recoveryLabels.hold;
    const { [name]: next, ...others } = after.Spec!.Labels;
    const reason = given?.Labels[name] ?? before.Spec?.Labels[name] ?? 'off';
    if (reason === 'off' && next === undefined) return after;
    return { ...after, Spec: { ...after.Spec!, Labels: reason === 'off' ? others : { ...others, [name]: reason } } };
  },
};
