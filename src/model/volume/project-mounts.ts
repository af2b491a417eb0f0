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

export const uploadDigestsOf = (spec: TaskSpec | null | undefined): string[] =>
  Array.from(projectLabels.files.read(spec?.ContainerSpec?.Labels)?.values() ?? [], (upload) => upload.split(':')[1]!);

/** Whether the name is safe as that of a directory. */
export const hasOwnPlace = (stack: string): boolean => /^[a-z\d][\w.-]{0,127}$/i.test(stack);

/** Whether each part is a plain name: neither `..` nor a template, nor a record of the installer. */
const hasPlainParts = (parts: readonly string[]) =>
  !parts.some((part) => /^\.{0,2}$|^\.shoal-files|\{\{|\p{Cc}/u.test(part));

/** How many directories the path leads up from the project, and the names after that. */
function splitProjectPath(path: string): [up: number, names: string[]] {
  const parts = path.split('/');
  const up = [...parts, ''].findIndex((part) => part !== '..');
  return [up, parts.slice(Math.max(up, 1))];
}

export const isProjectPath = (path: string): boolean =>
  /^\.\.?(?:\/|$)/.test(path) && hasPlainParts(splitProjectPath(path)[1]);

/** `..` does not contain `./data`: the name of the project's directory differs between clients. */
export const isProjectPathWithin = (path: string, outer: string): boolean =>
  `${path}/`.startsWith(`${outer}/`) && splitProjectPath(path)[0] === splitProjectPath(outer)[0];

/** Where nodes keep a writable path of a project that they cannot see. */
export function checkoutSource(stack: string, path: string): string {
  const [up, names] = splitProjectPath(path);
  return [stacksDirectory, stack, up === 0 ? 'project' : `parent-${up}`, ...names].join('/');
}

/** Which part of the stack's own place the source is in; undefined for any other path or spelling. */
export function ownPlaceOf(stack: string, source: string): 'checkout' | 'release' | undefined {
  const prefix = `${stacksDirectory}/${stack}/`;
  if (!source.startsWith(prefix) || !hasOwnPlace(stack)) return undefined;
  const inner = source.slice(prefix.length);
  if (/^releases\/[\da-f]{64}-[\da-f]{8}$/.test(inner)) return 'release';
  return /^(?:project|parent-\d+)(?:\/|$)/.test(inner) && hasPlainParts(inner.split('/')) ? 'checkout' : undefined;
}
