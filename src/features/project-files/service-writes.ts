import type { ServiceRules } from '../../manager/services/service-rules.js';
import { complete } from '../../model/encoding/codec.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { ProjectMount, RecordedLoss, Service, ServiceSpec, StackProject } from '../../model/types.js';
import { ownPlaceOf, projectLabels } from '../../model/volume/project-mounts.js';
import { mountAt } from '../../model/volume/spec-mounts.js';
import type { View } from '../../store/view.js';
import { withPlannedMounts } from './deploy/apply-plan.js';
import { bindMountsIn, mayLeadTo } from './plan/known-paths.js';

/** `docker stack deploy` sends a relative path as one of its own checkout, and drops the labels that `service update` keeps. */
export const projectRules: ServiceRules = {
  created: (service, { now, view, isRestored, hasProjectPlan }) =>
    isRestored || hasProjectPlan ? service : withStackPaths(view, now, service),
  updated: (after, { view, now, before, given, hasProjectPlan, isRestored }) =>
    !given || isRestored || hasProjectPlan || stackOf(after) !== stackOf(before)
      ? after
      : withStackPaths(view, now, after, before),
  creationWarnings: warningsOf,
  warnings: (after, before, given) => warningsOf(after, given, before),
};

const hasProjectPaths = ({ Labels }: ServiceSpec) => Labels[projectLabels.paths.name] !== undefined;
const lossesOf = (service: Service | undefined) => service?.DataLosses?.Losses ?? [];

/** Gives the service the relative paths that it has, or had before its removal. Any other source may be meant as it is, and stays. */
function withStackPaths(view: View, now: number, service: Service, before?: Service): Service {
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
  const Losses = [...lossesOf(service)];
  for (const mount of bindMountsIn(Spec).filter(({ Path }) => !Path)) {
    const similar = similarMount(project, mount);
    if (!similar) continue;
    const [had, { BindOptions }] = [mountAt(before?.Spec, mount.Target), mountAt(Spec, mount.Target)!];
    // Where the file is missing, the task then fails as under Docker Swarm, and gets no empty directory.
    if (!similar.Source && BindOptions && !had?.BindOptions?.CreateMountpoint) BindOptions.CreateMountpoint = false;
    if (similar.Source && !had) Losses.push(lossOf(mount, similar.Path, project.Sources[similar.Path]!, now));
  }
  return { ...service, Spec, ...(Losses.length > 0 && { DataLosses: { Losses } }) };
}

/** The mount of the stack whose relative path the source may stand for. Any source fits `.`, so there the target decides. */
function similarMount({ Mounts, Sources }: StackProject, { Source, Target }: ProjectMount): ProjectMount | undefined {
  if (Object.values(Sources).includes(Source)) return undefined;
  return Mounts.filter((one) =>
    one.Path.endsWith('.') ? one.Target === Target : one.Path && mayLeadTo(one.Path, Source),
  ).sort((a, b) => b.Path.length - a.Path.length)[0];
}

function lossOf(
  { Service, Target, Source: given }: ProjectMount,
  path: string,
  Source: string,
  now: number,
): RecordedLoss {
  const Message = `service ${Service} mounts ${given}, which is not the stack's ${path} at ${Source}. If ${path} is meant, deploy with a current Shoal client`;
  return { At: new Date(now).toISOString(), Message, Source, Target, Label: '' };
}

function warningsOf(after: Service, given: ServiceSpec, before?: Service): string[] {
  if (hasProjectPaths(given)) return [];
  const replaced = bindMountsIn(after.Spec!).flatMap(({ Service, Path, Source, Target, Upload }) => {
    const asked = bindMountsIn(given).find((one) => one.Target === Target)?.Source;
    if (!Path || asked === Source) return [];
    const kept = Upload ? 'as it was last uploaded' : `at ${Source}`;
    return `service ${Service} keeps ${Path} ${kept}, and does not mount ${asked}. To upload files or to change the path, deploy with a current Shoal client`;
  });
  const added = lossesOf(after).slice(lossesOf(before).length);
  return [...replaced, ...added.map(({ Message }) => Message)];
}
