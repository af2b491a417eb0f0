import { isDeepStrictEqual } from 'node:util';
import type { ManagerBackend } from '../../../api/backend.js';
import type { DeployStep, PreviewChange, ServiceSpec, StackService } from '../../../model/types.js';
import { formatBytes } from '../../../model/units.js';
import { projectLabels, projectPathOf, uploadDigestsOf, uploadOf } from '../../../model/volume/project-mounts.js';
import { checkUploadSize, type UploadEntry } from '../../../model/volume/upload-format.js';
import { countOf } from '../../../model/wording.js';

const shownFiles_max = 20;

/** Resolves once the files of these services would survive the loss of a manager. */
export async function secureUploads(
  { uploads }: ManagerBackend,
  stack: string,
  services: readonly StackService[],
): Promise<void> {
  const digests = [...new Set(services.flatMap(({ Spec }) => uploadDigestsOf(Spec?.TaskTemplate)))];
  if (digests.length === 0 || uploads === undefined) return;
  let entries: UploadEntry[] = [];
  for (const digest of digests) {
    entries = entries.concat((await uploads.store.decode(stack, digest)).entries);
    checkUploadSize(entries);
  }
  await uploads.replicate(stack, digests);
}

type Spec = ServiceSpec | null | undefined;

/** Names the changed files in place of the digests that stand for them. */
export async function withChangedFiles(
  { uploads }: ManagerBackend,
  stack: string,
  steps: readonly DeployStep[],
  specsOf: (service: string) => readonly Spec[],
): Promise<DeployStep[]> {
  const described = async (step: DeployStep): Promise<DeployStep> => {
    const [before, after] = step.Kind === 'service' ? specsOf(step.Name) : [];
    if (!uploads || !before?.TaskTemplate || !after?.TaskTemplate) return step;
    const files: PreviewChange[] = [];
    for (const target of projectLabels.files.read(after.TaskTemplate.ContainerSpec?.Labels)?.keys() ?? []) {
      const digests = [before, after].map((spec) => uploadOf(spec.TaskTemplate!, target)?.digest);
      if (digests[0] === digests[1]) continue;
      const [was, is] = await Promise.all(
        digests.map((digest) => (digest ? uploads.store.decode(stack, digest) : undefined)),
      );
      if (was?.missing.length || is!.missing.length) return step;
      files.push(...changedFiles(projectPathOf(after.Labels, target) ?? target, was?.entries ?? [], is!.entries));
    }
    const paths = changedPaths(before, after);
    const others = step.Changes.filter(({ Field }) => paths.length === 0 || !Field.includes(projectLabels.paths.name));
    const named = [...paths, ...files];
    return named.length === 0 ? step : { ...step, Changes: [...withoutDigests(others), ...named] };
  };
  return Promise.all(steps.map(described));
}

function changedPaths(...specs: [ServiceSpec, ServiceSpec]): PreviewChange[] {
  const versions = specs.map(({ Labels }) => projectLabels.paths.read(Labels) ?? new Map<string, string>());
  return [...new Set(versions.flatMap((paths) => [...paths.keys()]))].flatMap((target) => {
    const [Before = '', After = ''] = versions.map((paths) => JSON.stringify(paths.get(target)));
    return Before === After ? [] : { Field: `Project path at ${target}`, Before, After };
  });
}

const summaryOf = ({ size, link }: UploadEntry) =>
  size !== undefined ? formatBytes(size) : link === undefined ? 'directory' : 'symbolic link';

/** A mount whose source changes may be listed as one removal and one addition. */
function withoutDigests(changes: readonly PreviewChange[]): PreviewChange[] {
  const plain = (text: string) => text.replace(/(?<=\/releases\/)[\da-f]{64}/g, '');
  const isPaired = (text: string, side: 'Before' | 'After') =>
    text === '' || (plain(text) !== text && changes.some((other) => plain(other[side]) === plain(text)));
  return changes.filter(
    ({ Field, Before, After }) =>
      !Field.includes(projectLabels.files.name) && !(isPaired(Before, 'After') && isPaired(After, 'Before')),
  );
}

function changedFiles(mounted: string, ...versions: [UploadEntry[], UploadEntry[]]): PreviewChange[] {
  const [was, is] = versions.map((entries) => new Map(entries.map((entry) => [entry.path, entry])));
  const paths = [...new Set([...was!.keys(), ...is!.keys()])]
    .filter((path) => !isDeepStrictEqual(was!.get(path), is!.get(path)))
    .sort();
  const changes = paths.slice(0, shownFiles_max).map((path) => {
    const [before, after] = [was!.get(path), is!.get(path)];
    const isModeOnly = before?.chunks !== undefined && isDeepStrictEqual(before.chunks, after?.chunks);
    const shown = (entry: UploadEntry | undefined, note = '') =>
      entry ? JSON.stringify(isModeOnly ? `mode ${entry.mode!.toString(8)}` : summaryOf(entry) + note) : '';
    return {
      Field: path ? `${mounted}/${path}` : mounted,
      Before: shown(before),
      After: shown(after, before && ', edited'),
    };
  });
  const more = paths.length - changes.length;
  return more === 0
    ? changes
    : [...changes, { Field: mounted, Before: '', After: `"${countOf(more, 'more change')}"` }];
}
