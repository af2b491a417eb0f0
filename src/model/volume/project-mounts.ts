import { type LabelMap, labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';
import type { TaskSpec } from '../types.js';

// Labels, because Docker's clients keep those when they update a service. Both are JSON objects whose keys are the targets of bind mounts.

/** Below it, each stack has a directory of its name on the nodes that run its tasks. */
export const stacksDirectory = '/srv/shoal';

const byTarget = (value: RegExp) =>
  expecting('a JSON object with an entry for each mount target', (text): ReadonlyMap<string, string> | undefined => {
    const entries = Object.entries<string>(JSON.parse(text));
    return entries.every(([, one]) => typeof one === 'string' && value.test(one)) ? new Map(entries) : undefined;
  });

export const projectLabels = {
  paths: labelRow('shoal.project.paths', byTarget(/^\.\.?(?:\/|$)/), {
    isOwn: true,
    help: 'The paths of bind mounts relative to the Compose project',
  }),
  files: labelRow('shoal.project.files', byTarget(/^(?:file|directory):[\da-f]{64}$/), {
    on: 'container',
    isOwn: true,
    help: 'The uploaded project files that bind mounts contain',
  }),
};

/** Such as `./data`; undefined for a mount with an absolute source. */
export const projectPathOf = (labels: LabelMap, target: string): string | undefined =>
  projectLabels.paths.read(labels)?.get(target);

/** What the task's node puts at the source of a mount before it creates the container. */
export function uploadOf(spec: TaskSpec, target: string): { isFile: boolean; digest: string } | undefined {
  const [kind, digest] = projectLabels.files.read(spec.ContainerSpec?.Labels)?.get(target)?.split(':') ?? [];
  return digest === undefined ? undefined : { isFile: kind === 'file', digest };
}
