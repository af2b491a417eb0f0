import { isDeepStrictEqual } from 'node:util';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { formatItems, parseList } from '../../../model/labels/label-values.js';
import { selinuxLabel } from '../../../model/service/container-options/selinux-mounts.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { DeployRequest, OperationInit, ProjectMount, ServiceSpec } from '../../../model/types.js';
import { fail } from '../../../model/validate/check.js';
import { cleanPath, volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import { hasOwnPlace, isProjectPath, projectLabels, stacksDirectory } from '../../../model/volume/project-mounts.js';
import { blobDigest } from '../../../model/volume/upload-format.js';
import type { View } from '../../../store/view.js';

export function checkProjectMounts(stack: string, mounts: readonly ProjectMount[]): void {
  if (!hasOwnPlace(stack)) throw new ShoalError('invalid-argument', `invalid stack name: ${JSON.stringify(stack)}`);
  for (const [at, { Path, Upload }] of mounts.entries()) {
    if (Path && !isProjectPath(Path))
      fail(`Mounts[${at}].Path`, 'must be a clean relative path, such as ./data or ../data');
    if (!/^(?:(?:file|directory):[\da-f]{64})?$/.test(Upload))
      fail(`Mounts[${at}].Upload`, 'must be file:DIGEST or directory:DIGEST');
  }
}

/** Gives the service the planned sources in place of the client's paths, and the labels that describe them. */
export function withPlannedMounts(
  stack: string,
  given: ServiceSpec,
  mounts: readonly ProjectMount[] = [],
): ServiceSpec {
  const planned = mounts.filter(({ Service, Path }) => Path && Service === given.Name);
  if (planned.length === 0 || !given.TaskTemplate?.ContainerSpec) return given;
  const Spec = complete('ServiceSpec', given);
  const container = Spec.TaskTemplate!.ContainerSpec!;
  // Each service has its own copy, because private files belong to its user.
  const copy = blobDigest(`${Spec.Name} ${container.User}`).slice(0, 8);
  const moved = new Map<string, string>();
  for (const mount of container.Mounts) {
    const place = planned.find(({ Target }) => Target === cleanPath(mount.Target));
    if (place === undefined || mount.Type !== 'bind') continue;
    const source = place.Source || `${stacksDirectory}/${stack}/releases/${place.Upload.split(':')[1]}-${copy}`;
    moved.set(cleanPath(mount.Source), source);
    mount.Source = source;
    // Replicas and successive releases share these files, so a private label would lock the running tasks out.
    const relabelled = !place.Source && Spec.Labels[selinuxLabel];
    if (relabelled) Spec.Labels = { ...Spec.Labels, [selinuxLabel]: withSharedLabel(relabelled, mount.Target) };
  }
  planned.sort((a, b) => compareCodeUnits(a.Target, b.Target));
  const byTarget = (field: 'Path' | 'Upload') =>
    JSON.stringify(Object.fromEntries(planned.map((one) => [one.Target, one[field] || undefined])));
  Spec.Labels = { ...Spec.Labels, [projectLabels.paths.name]: byTarget('Path') };
  if (planned.some(({ Upload }) => Upload))
    container.Labels = { ...container.Labels, [projectLabels.files.name]: byTarget('Upload') };
  const directories = Spec.Labels[volumeDirectoriesLabel.name]?.split(',');
  if (directories)
    Spec.Labels[volumeDirectoriesLabel.name] = directories
      .map((path) => moved.get(cleanPath(path.trim())) ?? path)
      .join();
  return Spec;
}

const withSharedLabel = (list: string, target: string) =>
  formatItems(parseList(list).map((item) => (item === `${target}:Z` ? `${target}:z` : item)));

/** Records where the stack's paths lie. Throws `conflict` if another deployment has decided otherwise since the plan. */
export function recordProject(view: View, ID: string, { Project: plan, Services }: DeployRequest): OperationInit[] {
  const before = view.get('StackProject', ID);
  if (!plan || (plan.Mounts.length === 0 && !before)) return [];
  checkProjectMounts(ID, plan.Mounts);
  const others = before?.Mounts.filter(({ Service }) => !Services.some(({ Spec }) => Spec!.Name === Service)) ?? [];
  const planned = plan.Mounts.flatMap(({ Path, Source }) => (Path && Source ? [[Path, Source]] : []));
  const StackProject = {
    ...before,
    ID,
    Directory: plan.Mounts.length > 0 ? plan.Directory : before!.Directory,
    Mounts: [...others, ...plan.Mounts.map((mount) => ({ ...mount, Upload: '' }))],
    Sources: { ...before?.Sources, ...Object.fromEntries(planned) },
  };
  if (before === undefined) return [{ Action: 'create', ID, StackProject }];
  const hasSamePaths =
    before.Directory === StackProject.Directory && isDeepStrictEqual({ ...before.Sources }, StackProject.Sources);
  if (!hasSamePaths && before.Version?.Index !== plan.Version)
    throw new ShoalError(
      'conflict',
      `stack ${ID} was not deployed: another deployment has changed its paths meanwhile; deploy again`,
    );
  if (
    hasSamePaths &&
    isDeepStrictEqual(
      before.Mounts.map((mount) => ({ ...mount })),
      StackProject.Mounts,
    )
  )
    return [];
  return [{ Action: 'update', ID, ExpectedVersion: before.Version?.Index, StackProject }];
}
