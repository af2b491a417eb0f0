import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { Mount, OperationInit, ServiceSpec, StackProject } from '../../model/types.js';
import { cleanPath, isPathWithin, volumeDirectoriesLabel } from '../../model/volume/directories.js';
import { checkoutSource, ownPlaceOf, uploadOf } from '../../model/volume/project-mounts.js';
import type { View } from '../../store/view.js';
import type { Caller } from './caller.js';
import { requireRole } from './permissions.js';

// The engine follows symbolic links in a mount's source, and a task can put one anywhere below its own mounts, also after a node has checked. So without
// the admin role no source in a stack's checkout may lie inside another. The stack's record lists all that it has ever had, and is version-checked.

const nestedWith = (source: string, all: readonly string[]) =>
  all.find((other) => other !== source && (isPathWithin(source, other) || isPathWithin(other, source)));

/** Admins' deployments rely on the record, so others may add only what the stack can reach already. */
export function authorizeProject(caller: Caller, view: View, { ID: stack, Directory, Sources }: StackProject): void {
  const before = view.get('StackProject', stack);
  if (Directory !== (before?.Directory ?? ''))
    requireRole(caller, 'admin', `using the directory ${Directory} of a node`);
  const mounted = [...view.list('Service')]
    .flatMap((service) => (stackOf(service) === stack ? mountsIn(service.Spec) : []))
    .flatMap(({ Type, Source }) => (Type === 'bind' ? cleanPath(Source) : []));
  const own = [...Object.values(Sources), ...mounted].filter((source) => ownPlaceOf(stack, source));
  for (const [path, source] of Object.entries(Sources)) {
    const former = before?.Sources[path] ?? '';
    if (source === former) continue;
    const isOwn = source === checkoutSource(stack, path);
    if (ownPlaceOf(stack, former) || !(isOwn || (mounted.includes(source) && !ownPlaceOf(stack, source))))
      requireRole(caller, 'admin', `mounting ${source} as ${path}, which gives access to its node,`);
    const other = isOwn && nestedWith(source, own);
    if (other)
      requireRole(
        caller,
        'admin',
        `mounting ${path} in a stack that has or had the mount ${other}, of which one lies inside the other,`,
      );
  }
}

const mountsIn = (spec: ServiceSpec | null | undefined) => spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [];

/** The spec without the mounts that reach only its stack's own place, and without their entries in the label of data directories. */
export function withoutOwnMounts(view: View, operations: readonly OperationInit[], spec: ServiceSpec): ServiceSpec {
  const stack = spec.Labels[stackLabel] ?? '';
  const record =
    operations.find(({ StackProject }) => StackProject?.ID === stack)?.StackProject ?? view.get('StackProject', stack);
  const template = spec.TaskTemplate;
  if (!record || !template?.ContainerSpec) return spec;
  const recorded = Object.values(record.Sources ?? {}).filter((source) => ownPlaceOf(stack, source) === 'checkout');
  const isOwn = ({ Type, Source, Target, ReadOnly, BindOptions }: Mount) => {
    if (Type !== 'bind' || /shared/.test(BindOptions?.Propagation ?? '')) return false;
    if (ownPlaceOf(stack, Source) !== 'release') return recorded.includes(Source) && !nestedWith(Source, recorded);
    return ReadOnly && Source.includes(`/releases/${uploadOf(template, cleanPath(Target))?.digest}-`);
  };
  const { [volumeDirectoriesLabel.name]: _, ...otherLabels } = spec.Labels;
  const isOwnData = (path: string) =>
    mountsIn(spec).some((mount) => mount.Source === path && !mount.ReadOnly && isOwn(mount));
  const Labels = volumeDirectoriesLabel.read(spec.Labels)?.every(isOwnData) ? otherLabels : spec.Labels;
  const ContainerSpec = { ...template.ContainerSpec, Mounts: mountsIn(spec).filter((mount) => !isOwn(mount)) };
  return { ...spec, Labels, TaskTemplate: { ...template, ContainerSpec } };
}
