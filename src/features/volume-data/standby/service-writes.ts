import type { ServiceRules } from '../../../api/services/service-rules.js';
import { localVolumesOf } from '../../../model/service/local-volumes.js';
import { volumeDataLabels } from '../labels.js';

const { copies, interval } = volumeDataLabels;

export const standbyRules: ServiceRules = {
  specWarnings({ Name, Labels, TaskTemplate }) {
    if (Labels[copies.name] === undefined)
      return Labels[interval.name] === undefined ? [] : [`${interval} has no effect on ${Name} without ${copies}`];
    if (copies.read(Labels) === 0 || localVolumesOf(TaskTemplate).length > 0) return [];
    return [`${copies} has no effect: ${Name} mounts no named local volume, and only those are copied`];
  },
};
