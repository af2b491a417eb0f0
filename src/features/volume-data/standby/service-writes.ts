import type { ServiceRules } from '../../../manager/services/service-rules.js';
import { managedDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { localVolumesOf } from '../../../model/service/local-volumes.js';
import type { ServiceSpec } from '../../../model/types.js';
import { formatDuration } from '../../../model/units.js';
import { volumeDataLabels } from '../labels.js';
import { leftOutOfSpec } from '../mounts/left-out.js';

const { copies, interval } = volumeDataLabels;
/** The engine's default. */
const healthInterval_ns = 30e9;

export const standbyRules: ServiceRules = {
  specWarnings(spec, view) {
    const { Name, Labels, TaskTemplate } = spec;
    if (Labels[copies.name] === undefined)
      return Labels[interval.name] === undefined ? [] : [`${interval} has no effect on ${Name} without ${copies}`];
    if (copies.read(Labels) === 0) return [];
    const leftOut = leftOutOfSpec(view, 'a standby copy', spec);
    if (localVolumesOf(TaskTemplate).length + managedDirectoriesOf(view, spec).length > 0)
      return [...healthWarnings(spec), ...leftOut];
    return [
      `${copies} has no effect unless ${Name} has anonymous volumes: it mounts no named local volume`,
      ...leftOut,
    ];
  },
};

/** Each copy has pauses of its own. A health check of the image is not known here. */
function healthWarnings({ Name, Labels, TaskTemplate }: ServiceSpec): string[] {
  const check = TaskTemplate?.ContainerSpec?.Healthcheck;
  if (!check || check.Test[0] === 'NONE') return [];
  const needed_ns = (check.Interval || healthInterval_ns) * copies.read(Labels);
  if (interval.read(Labels) * 1e6 > needed_ns) return [];
  return [
    `the health check of ${Name} may never run, because the engine restarts its interval after each pause for a copy: ` +
      `make ${interval} longer than ${formatDuration(needed_ns)}, or check more often`,
  ];
}
