import type { Service } from '../../model/api-types.js';
import { notifyLabels } from './labels.js';

export function describeNotifications({ Spec }: Service): string[] {
  return notifyLabels.notify.read(Spec?.Labels) === 'off' ? ['Notifications:\toff'] : [];
}
