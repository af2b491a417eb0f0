import { serviceProblem } from '../../../manager/status/judgement.js';
import { hostDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import type { Problem } from '../../../model/status/report.js';
import type { ServiceSpec } from '../../../model/types.js';
import { isPathWithin, labelledDirectoriesOf } from '../../../model/volume/directories.js';
import { failoverLabelName, failsOver } from '../../../model/volume/failover.js';
import { hostMountsOf, unpinnedLabel } from '../../../model/volume/host-mounts.js';
import type { View } from '../../../store/view.js';
import { inclusionAdvice } from '../mounts/host-files.js';

/** Why automatic failover cannot work while bind mounts keep the service on its node. */
export function failoverObstacle(view: View, spec: ServiceSpec): string | undefined {
  if (!failsOver(spec.Labels)) return undefined;
  const directories = hostDirectoriesOf(view, spec).filter(
    ({ path }) => !labelledDirectoriesOf(spec.Labels).includes(path),
  );
  for (const { path, isManaged } of directories) {
    if (!isManaged)
      return `no standby copy includes ${path}: ${inclusionAdvice(view, path)} to copy it, or list it in ${unpinnedLabel} to fail over without it`;
    const writer = [...view.list('Service')].find(
      ({ Spec }) =>
        Spec!.Name !== spec.Name &&
        Spec!.Labels[stackLabel] === spec.Labels[stackLabel] &&
        !failsOver(Spec!.Labels) &&
        hostMountsOf(Spec!.TaskTemplate).some((mount) => mount.isWritable && isPathWithin(mount.path, path)),
    );
    if (writer) return `${writer.Spec!.Name} writes to ${path} too, and lacks the label ${failoverLabelName}=auto`;
  }
  return undefined;
}

export function blockedFailovers(view: View): Problem[] {
  return [...view.list('Service')].flatMap((service) => {
    const spec = service.Spec!;
    const Details = failoverObstacle(view, spec);
    if (!Details) return [];
    return serviceProblem('volume-failover-blocked', service, {
      Severity: 'warning',
      Message: `${spec.Name} cannot fail over automatically`,
      Details,
      Remedy: 'Add the label. For a stack, add it to the stack file.',
    });
  });
}
