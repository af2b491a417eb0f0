import { isDeepStrictEqual } from 'node:util';
import { comparableTaskSpec } from '../../model/service/comparable-spec.js';
import { relabelledMounts, selinuxLabel } from '../../model/service/container-options/selinux-mounts.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Mount, OperationInit, ServiceSpec, StackProject, TaskSpec } from '../../model/types.js';
import { cleanPath, isPathWithin, volumeDirectoriesLabel } from '../../model/volume/directories.js';
import { checkoutSource, ownPlaceOf, stacksDirectory, uploadOf } from '../../model/volume/project-mounts.js';
import { mountsIn } from '../../model/volume/spec-mounts.js';
import { type View, wholeView } from '../../store/view.js';
import type { Caller } from './caller.js';
import { requireRole } from './permissions.js';

// The engine follows symbolic links in a mount's source, and a task can put one anywhere below its own mounts, also after a node has checked. So without
// the admin role no source in a stack's checkout may lie inside another. The stack's record lists all that it has ever had, and is version-checked.

const nestedWith = (source: string, all: readonly string[]) =>
  all.find((other) => other !== source && (isPathWithin(source, other) || isPathWithin(other, source)));

function refuseNested(caller: Caller, sources: [string, string], action: string): void {
  const paths = sources.map((source) => source.replace(new RegExp(`^${stacksDirectory}/[^/]+/project`), '.'));
  requireRole(
    caller,
    'admin',
    `${paths.join(' and ')}, which the stack mounts or has mounted, are nested: a symbolic link in place of the inner one would give access to the node. ` +
      `Mount paths that lie side by side, or use a named volume. Otherwise ${action}`,
  );
}

/** Admins' deployments rely on the record, so others may add only what the stack can reach already. */
export function authorizeProject(caller: Caller, view: View, { ID: stack, Directory, Sources }: StackProject): void {
  const before = view.get('StackProject', stack);
  if (Directory !== (before?.Directory ?? ''))
    requireRole(caller, 'admin', `using the directory ${Directory} of a node`);
  const mounted = [...view.list('Service')].flatMap((service) =>
    stackOf(service) === stack ? bindSourcesOf(service.Spec?.TaskTemplate) : [],
  );
  const own = [...Object.values(Sources), ...mounted].filter((source) => ownPlaceOf(stack, source));
  for (const [path, source] of Object.entries(Sources)) {
    const former = before?.Sources[path] ?? '';
    if (source === former) continue;
    const isOwn = source === checkoutSource(stack, path);
    if (ownPlaceOf(stack, former) || !(isOwn || (mounted.includes(source) && !ownPlaceOf(stack, source))))
      requireRole(caller, 'admin', `mounting ${source} as ${path}, which gives access to its node,`);
    const other = isOwn && nestedWith(source, own);
    if (other) refuseNested(caller, [source, other], `mounting ${path}`);
  }
}

const bindSourcesOf = (spec: TaskSpec | null | undefined) =>
  spec?.ContainerSpec?.Mounts.flatMap(({ Type, Source }) => (Type === 'bind' ? cleanPath(Source) : [])) ?? [];

/** While an admin's nested mounts are in use, only admins decide what runs with them. `action`: such as `changing the service web`. */
export function authorizeNestedMounts(caller: Caller, visible: View, spec: TaskSpec | null, action: string): void {
  if (caller.role === 'admin') return;
  const view = wholeView(visible);
  for (const source of bindSourcesOf(spec)) {
    const stack = source.slice(stacksDirectory.length).split('/')[1] ?? ''; // not the label, which the caller can change
    const isOwn = (path: string) => ownPlaceOf(stack, path) === 'checkout';
    if (!isOwn(source) || !nestedWith(source, Object.values(view.get('StackProject', stack)?.Sources ?? {}))) continue;
    const inUse = [
      ...[...view.list('Service')].flatMap(({ Spec }) => bindSourcesOf(Spec?.TaskTemplate)),
      ...[...view.list('Task')].flatMap(({ Spec, Status }) =>
        isFinal(Status?.State ?? '') ? [] : bindSourcesOf(Spec),
      ),
    ];
    const other = nestedWith(source, inUse.filter(isOwn));
    if (other) refuseNested(caller, [source, other], action);
  }
}

/** Scaling and restarting change no code. Labels count, because some of them are commands. */
export function authorizeCodeChange(caller: Caller, view: View, before: ServiceSpec, after: ServiceSpec): void {
  const codeOf = ({ Labels, TaskTemplate }: ServiceSpec) => [
    { ...Labels },
    TaskTemplate && comparableTaskSpec(TaskTemplate).ContainerSpec,
  ];
  if (!isDeepStrictEqual(codeOf(before), codeOf(after)))
    authorizeNestedMounts(caller, view, after.TaskTemplate, `changing the service ${after.Name}`);
}

/** The spec without the mounts that reach only its stack's own place, and without the labels that concern only those. */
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
  const isOwnData = (path: string) =>
    mountsIn(spec).some((mount) => mount.Source === path && !mount.ReadOnly && isOwn(mount));
  const Mounts = mountsIn(spec).filter((mount) => !isOwn(mount));
  const Labels = { ...spec.Labels };
  if (volumeDirectoriesLabel.read(Labels)?.every(isOwnData)) delete Labels[volumeDirectoriesLabel.name];
  if (!Mounts.some(({ Target }) => relabelledMounts(Labels).has(Target))) delete Labels[selinuxLabel];
  const ContainerSpec = { ...template.ContainerSpec, Mounts };
  return { ...spec, Labels, TaskTemplate: { ...template, ContainerSpec } };
}
