import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { rowsOn } from '../../model/labels/label-table.js';
import { diskLabels } from '../../model/node/disk-labels.js';
import { copyName, isMovableName, normaliseImageName, registryOf } from '../../model/service/image-name.js';
import { imageNameOf, imageReferences, keyReference, mountedImages } from '../../model/service/image-pin.js';
import { isFinal } from '../../model/task/task-states.js';
import type { NodeImage, TaskSpec, UnusedImagesResponse } from '../../model/types.js';
import { restorableSpecs } from '../../store/restorable-specs.js';
import type { View } from '../../store/view.js';

/** Which of a node's tags, digests and image IDs nothing in the cluster needs. The same for all nodes, since tasks move, as to a standby copy. */
export function findUnusedImages(view: View, names: readonly string[]): UnusedImagesResponse {
  const references = [...neededReferences(view)];
  const tags = new Set(references.map(tagOf));
  const digests = new Set(references.flatMap((reference) => reference.split('@')[1] ?? []));
  const idPrefixes = references.flatMap(
    (reference) => /^(?:sha256:)?([0-9a-f]{4,64})(?::latest)?$/.exec(reference)?.[1] ?? [],
  );
  const isNeeded = (name: string) =>
    tags.has(tagOf(name)) ||
    digests.has(name.split('@').at(-1)!) ||
    idPrefixes.some((prefix) => name.startsWith(`sha256:${prefix}`));
  return {
    Names: names.filter((name) => !isNeeded(name)),
    Expiry: clusterSetting(diskLabels.imageExpiry, view.cluster()),
  };
}

const tagOf = (reference: string) => normaliseImageName(copyName(reference));

function neededReferences(view: View): Set<string> {
  const specs = new Set(Array.from(restorableSpecs(view), ({ TaskTemplate }) => TaskTemplate));
  for (const { CanaryStatus } of view.list('Service')) specs.add(CanaryStatus?.StableSpec ?? null);
  for (const { Spec, Status } of view.list('Task')) if (!isFinal(Status?.State ?? '')) specs.add(Spec);
  const helpers = rowsOn('cluster').filter(({ namesImage }) => namesImage);
  const labels = view.cluster()?.Spec?.Labels;
  return new Set([...[...specs].flatMap(imageReferences), ...helpers.map((row) => String(row.read(labels)))]);
}

/** The images that services run or mount, and that may come from no registry, the newest first. */
export function nodeImagesInUse(view: View): NodeImage[] {
  const specs = [...view.list('Service')].flatMap(({ ID, Spec, CanaryStatus }) => [
    Spec?.TaskTemplate,
    CanaryStatus?.StableSpec,
    ...[...view.tasksOfService(ID)].filter(({ DesiredState }) => DesiredState === 'running').map((task) => task.Spec),
  ]);
  const images = [...new Set(specs)]
    .sort((a, b) => (b?.ImagePin?.ChosenAt ?? 0) - (a?.ImagePin?.ChosenAt ?? 0))
    .flatMap(nodeImagesOf);
  return [...new Map(images.map((one) => [one.Reference, one])).values()];
}

export function nodeImagesOf(spec: TaskSpec | null | undefined): NodeImage[] {
  const mounted = mountedImages(spec).filter((image) => image.includes('@') || isMovableName(image));
  return [
    ...containerImagesOf(spec),
    ...mounted.map((image) => ({ Reference: normaliseImageName(image), IsPinned: false })),
  ];
}

/** The credentials with which a task would pull the image of a NodeImage, or ''. */
export function registryAuthOf(view: View | undefined, reference: string): string {
  const user = [...(view?.list('Service') ?? [])].find(
    ({ Spec, RegistryAuth }) =>
      RegistryAuth !== '' &&
      registryOf(imageNameOf(Spec)) === registryOf(reference) &&
      nodeImagesOf(Spec?.TaskTemplate).some(({ Reference }) => Reference === reference),
  );
  return user?.RegistryAuth ?? '';
}

export function containerImagesOf(spec: TaskSpec | null | undefined): NodeImage[] {
  const image = spec?.ContainerSpec?.Image ?? '';
  if (image.includes('@')) return [{ Reference: image, IsPinned: false }];
  return (spec?.ImagePin?.Images ?? [])
    .filter(({ IsOutdated }) => !IsOutdated)
    .map(({ Key }) => ({ Reference: keyReference(image, Key), IsPinned: true }));
}
