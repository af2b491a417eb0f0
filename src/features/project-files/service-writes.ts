import type { ServiceRules } from '../../manager/services/service-rules.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { ProjectMount, ServiceSpec } from '../../model/types.js';
import { ownPlaceOf, projectLabels } from '../../model/volume/project-mounts.js';
import { withPlannedMounts } from './deploy/apply-plan.js';
import { bindMountsIn, mayLeadTo } from './plan/known-paths.js';

/** `docker stack deploy` and the client of 0.4 send a relative path as one of their own checkout, and drop the labels that `service update` keeps. */
export const projectRules: ServiceRules = {
  updated(after, { before, given, hasProjectPlan, isRestored }) {
    const stack = stackOf(after);
    if (!given || hasProjectPlan || isRestored) return after;
    if (hasProjectPaths(after.Spec!) || stack !== stackOf(before)) return after;
    const isMeant = (had: ProjectMount) =>
      bindMountsIn(after.Spec!).some(
        ({ Target, Source, ReadOnly }) =>
          Target === had.Target &&
          (Source === had.Source || mayLeadTo(had.Path, Source)) &&
          (ReadOnly || ownPlaceOf(stack, had.Source) !== 'release'),
      );
    return { ...after, Spec: withPlannedMounts(stack, after.Spec!, bindMountsIn(before.Spec!).filter(isMeant)) };
  },
  warnings: (after, _, given) =>
    bindMountsIn(after.Spec!).flatMap(({ Service, Path, Source, Target, Upload }) => {
      const asked = bindMountsIn(given).find((one) => one.Target === Target)?.Source;
      if (!Path || hasProjectPaths(given) || asked === Source) return [];
      const kept = Upload ? 'as it was last uploaded' : `at ${Source}`;
      return `service ${Service} keeps ${Path} ${kept}, and does not mount ${asked}. To upload files or to change the path, deploy with a current Shoal client`;
    }),
};

const hasProjectPaths = ({ Labels }: ServiceSpec) => Labels[projectLabels.paths.name] !== undefined;
