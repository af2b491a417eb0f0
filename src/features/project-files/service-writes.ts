import type { ServiceRules } from '../../manager/services/service-rules.js';
import { complete } from '../../model/encoding/codec.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { ProjectMount, Service, ServiceSpec } from '../../model/types.js';
import { ownPlaceOf, projectLabels } from '../../model/volume/project-mounts.js';
import { mountAt } from '../../model/volume/spec-mounts.js';
import type { View } from '../../store/view.js';
import { withPlannedMounts } from './deploy/apply-plan.js';
import { bindMountsIn, mayLeadTo, similarMount } from './plan/known-paths.js';

/** `docker stack deploy` sends a relative path as one of its own checkout, and drops the labels that `service update` keeps. */
export const projectRules: ServiceRules = {
  created: (service, { view, isRestored, hasProjectPlan }) =>
    isRestored || hasProjectPlan ? service : withStackPaths(view, service),
  updated: (after, { view, before, given, hasProjectPlan, isRestored }) =>
    !given || isRestored || hasProjectPlan || stackOf(after) !== stackOf(before)
      ? after
      : withStackPaths(view, after, before),
  creationWarnings: warningsOf,
  warnings: (after, _, given) => warningsOf(after, given),
};

const hasProjectPaths = ({ Labels }: ServiceSpec) => Labels[projectLabels.paths.name] !== undefined;

/** Gives the service the relative paths that it has, or had before its removal. Any other source may be meant as it is, and stays. */
function withStackPaths(view: View, service: Service, before?: Service): Service {
  const project = view.get('StackProject', stackOf(service));
  if (!project || hasProjectPaths(service.Spec!)) return service;
  const deployed = before ? bindMountsIn(before.Spec!) : [];
  // The record fills in after a removal, or after a mistyped path. Rights are checked only for its `Sources`.
  const recorded = project.Mounts.filter(
    ({ Path, Source, Target }) =>
      project.Sources[Path] === Source &&
      !deployed.some((one) => one.Target === Target && (one.Path || mayLeadTo(Path, one.Source))),
  );
  const former = [...deployed, ...recorded];
  const isMeant = (had: ProjectMount) =>
    bindMountsIn(service.Spec!).some(
      ({ Target, Source, ReadOnly }) =>
        Target === had.Target &&
        (Source === had.Source || mayLeadTo(had.Path, Source)) &&
        (ReadOnly || ownPlaceOf(project.ID, had.Source) !== 'release'),
    );
  const Spec = complete('ServiceSpec', withPlannedMounts(project.ID, service.Spec!, former.filter(isMeant)));
  for (const mount of bindMountsIn(Spec).filter(({ Path }) => !Path)) {
    const similar = similarMount(project, mount);
    if (!similar) continue;
    const [had, { BindOptions }] = [mountAt(before?.Spec, mount.Target), mountAt(Spec, mount.Target)!];
    // Where the file is missing, the task then fails as under Docker Swarm, and gets no empty directory.
    if (!similar.Source && BindOptions && !had?.BindOptions?.CreateMountpoint) BindOptions.CreateMountpoint = false;
  }
  return { ...service, Spec };
}

function warningsOf(after: Service, given: ServiceSpec): string[] {
  if (hasProjectPaths(given)) return [];
  return bindMountsIn(after.Spec!).flatMap(({ Service, Path, Source, Target, Upload }) => {
    const asked = bindMountsIn(given).find((one) => one.Target === Target)?.Source;
    if (!Path || asked === Source) return [];
    const kept = Upload ? 'as it was last uploaded' : `at ${Source}`;
    return `service ${Service} keeps ${Path} ${kept}, and does not mount ${asked}. To upload files or to change the path, deploy with a current Shoal client`;
  });
}
