import { labelRow } from '../../model/labels/label-row.js';
import { oneOf } from '../../model/labels/label-values.js';

export const notifyLabels = {
  notify: labelRow('shoal.notify', oneOf('on', 'off'), {
    help: 'Set to "off" to mute notifications about problems of the service',
    default: 'on',
    guide: 'notifications.md',
  }),
};
