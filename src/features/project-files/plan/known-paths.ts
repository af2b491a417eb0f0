import { stackOf } from '../../../model/service/stack-label.js';
import type { ProjectMount, ProjectRequest, ServiceSpec, StackProject } from '../../../model/types.js';
import { cleanPath } from '../../../model/volume/directories.js';
import { isProjectPathWithin, ownPlaceOf, projectLabels, projectPathOf } from '../../../model/volume/project-mounts.js';
import type { View } from '../../../store/view.js';

/** The bind mounts that the stack's services have now. */
export function deployedMounts(view: View, stack: string): ProjectMount[] {
  return [...view.list('Service')]
    .filter((service) => stackOf(service) === stack)
    .flatMap(({ Spec }) => bindMountsIn(Spec!));
}

export function bindMountsIn(spec: ServiceSpec): ProjectMount[] {
  const { Mounts = [], Labels } = spec.TaskTemplate?.ContainerSpec ?? {};
  return Mounts.filter(({ Type }) => Type === 'bind').map(({ Source, ReadOnly, ...mount }) => {
    const Target = cleanPath(mount.Target);
    const [Path = '', Upload = ''] = [
      projectPathOf(spec.Labels, Target),
      projectLabels.files.read(Labels)?.get(Target),
    ];
    return { Service: spec.Name, Target, Source: cleanPath(Source), ReadOnly, Path, Upload };
  });
}

/** Whether the relative path leads to the source from some checkout. */
export const mayLeadTo = (path: string, source: string) =>
  source.endsWith(path.replace(/^\.\.?(?:\/\.\.)*(?=\/|$)/, ''));

/** The mount of the stack whose relative path the source may stand for. Any source fits `.`, so there the target decides. */
export function similarMount(
  { Mounts, Sources }: StackProject,
  { Source, Target }: ProjectMount,
): ProjectMount | undefined {
  if (Object.values(Sources).includes(Source)) return undefined;
  return Mounts.filter((one) =>
    one.Path.endsWith('.') ? one.Target === Target : one.Path && mayLeadTo(one.Path, Source),
  ).sort((a, b) => b.Path.length - a.Path.length)[0];
}

/** Where the stack has its relative paths on nodes. Read-only uploads have no lasting place. */
export function knownSources(
  view: View,
  stack: string,
  { Mounts, RunningMounts }: ProjectRequest,
): Map<string, string> {
  const sources = new Map(Object.entries(view.get('StackProject', stack)?.Sources ?? {}));
  const deployed = deployedMounts(view, stack).filter(({ Source }) => ownPlaceOf(stack, Source) !== 'release');
  const isAbsolute = (source: string) => Mounts.some(({ Path, Source }) => !Path && Source === source);
  const isRenamed = (name: string) => !Mounts.some(({ Service }) => Service === name);
  const remaining = [...view.list('Volume')].flatMap(({ Owner, Description }) =>
    Owner?.Stack === stack && Description?.Alias?.Directory ? { ...Owner, Source: Description.Alias.Directory } : [],
  );
  const atSamePlace = (a: ProjectMount) => (b: ProjectMount) =>
    a.Service === b.Service && a.Target === cleanPath(b.Target);
  for (const path of new Set(Mounts.flatMap(({ Path }) => Path || []))) {
    const wanted = Mounts.filter(({ Path }) => Path === path);
    const fits = ({ Source }: { Source: string }) => mayLeadTo(path, Source);
    // A deployment without a project plan, as by Docker's client, has recorded nothing.
    const unlabelled = deployed.filter((one) => !one.Path && fits(one));
    const inUse = [
      ...RunningMounts.filter((one) => fits(one) && wanted.some((mount) => atSamePlace(mount)(one))),
      ...deployed.filter((one) => one.Path === path && fits(one)),
    ];
    // The record outranks it: Docker's client may have put an empty directory in place of the data.
    const inPlace = unlabelled.find((one) => wanted.some(atSamePlace(one)));
    const likely = [
      ...unlabelled.filter((one) =>
        wanted.some(
          ({ Source, Service, Target }) =>
            one.Source === Source ||
            (one.Service === Service ? !path.endsWith('.') : one.Target === Target && isRenamed(one.Service)),
        ),
      ),
      ...remaining.filter(({ Source }) => wanted[0]!.Source === Source),
    ].filter(
      ({ Source }) =>
        !isAbsolute(Source) && !unlabelled.some((one) => one.Source === Source && Mounts.some(atSamePlace(one))),
    );
    const source = inUse[0]?.Source ?? sources.get(path) ?? (inPlace ?? likely[0])?.Source;
    if (source !== undefined) sources.set(path, cleanPath(source));
  }
  return sources;
}

/** The source of the path, if it is one of `sources` or lies inside one. */
export function sourceAmong(sources: ReadonlyMap<string, string>, path: string): string | undefined {
  const [outer] = [...sources.keys()]
    .filter((one) => isProjectPathWithin(path, one))
    .sort((a, b) => b.length - a.length);
  return outer && cleanPath(sources.get(outer) + path.slice(outer.length));
}
