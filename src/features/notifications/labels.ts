import { labelRow } from '../../model/labels/label-row.js';
import { oneOf } from '../../model/labels/label-values.js';

export const notifyLabels = {
  notify: labelRow('shoal.notify', oneOf('on', 'off'), {
    help: 'With "off", receivers of notifications are not told of its problems',
    default: 'on',
    guide: 'notifications.md',
    level: 4,
  }),
};
