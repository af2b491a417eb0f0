import { isAbsolute, relative, sep } from 'node:path';
import type { ProjectMount } from '../../model/types.js';
import { cleanPath, isSystemPath, volumeDirectoriesLabel } from '../../model/volume/directories.js';
import { errorAt } from '../document.js';
import { ComposeError } from '../errors.js';
import { isRelativePath, type Project, resolveNodePath, resolveProjectPath } from '../project.js';
import type { ComposeService } from '../schema-service.js';
import type { ComposeMount } from '../short-syntax.js';

const leadsUp = (path: string) => path.split(/[\\/]/)[0] === '..';

/** In the one spelling by which a stack knows it: `.`, `./data` or `../data`. */
function relativeToProject(project: Project, path: string): string {
  const inner = relative(project.directory, resolveProjectPath(path, project)).replaceAll(sep, '/');
  if (isAbsolute(inner))
    throw new ComposeError(
      `${path} is on another drive than the project. Move it into ${project.directory}, or mount a path of the node, such as /srv/data`,
    );
  return inner === '' ? '.' : leadsUp(inner) ? inner : `./${inner}`;
}

/** The service's bind mounts. Those whose source depends on where the project is checked out have a `Path`. */
export function bindMountsOf(project: Project, Service: string, { volumes = [] }: ComposeService): ProjectMount[] {
  return volumes
    .filter(({ type, source }) => type === 'bind' && source)
    .map((mount) => {
      const [Source, Target] = [resolveNodePath(mount.source!, project), cleanPath(mount.target ?? '')];
      const path = followsCheckout(project, mount) ? relativeToProject(project, mount.source!) : '';
      const isOwn = !path.includes('{{') && !(leadsUp(path) && isSystemPath(Source));
      return { Service, Target, Source, Path: isOwn ? path : '', ReadOnly: mount.read_only ?? false, Upload: '' };
    });
}

/** `$PWD:$PWD` asks for the same path on the host, for containers that the service starts. */
function followsCheckout({ workingDirectory }: Project, { source = '', target, wasRelative }: ComposeMount): boolean {
  if (wasRelative || isRelativePath(source)) return true;
  return Boolean(workingDirectory) && source !== target && `${source}/`.startsWith(`${workingDirectory}/`);
}

export type PathChoices = Record<'files' | 'data', string[]>;

/** What `x-shoal` declares, in all files of the project. Throws `ComposeError` with file and line. */
export function pathChoicesOf(project: Project): PathChoices {
  const choices: PathChoices = { files: [], data: [] };
  for (const document of project.documents) {
    for (const [key, paths] of Object.entries(document.root['x-shoal'] ?? {})) {
      const refuse = (what: string) => errorAt([document], ['x-shoal', key], `x-shoal.${key} ${what}`);
      if (key !== 'files' && key !== 'data') throw refuse('is not allowed; use files or data');
      if (!Array.isArray(paths) || !paths.every((path) => typeof path === 'string' && isRelativePath(path)))
        throw refuse('must be a list of paths relative to the project, such as [./config]');
      choices[key].push(...paths.map((path) => relativeToProject(project, path)));
      const both = choices.files.find((path) => choices.data.includes(path));
      if (both !== undefined) throw refuse(`has ${both}, which cannot be both files and data`);
    }
  }
  return choices;
}

/** Resolves relative paths in the label of data directories, like the sources of their mounts. */
export function withAbsoluteDirectories(project: Project, labels: Record<string, string>): Record<string, string> {
  const { name } = volumeDirectoriesLabel;
  const resolved = (path: string) => (/^\s*[.~]/.test(path) ? resolveNodePath(path.trim(), project) : path);
  return labels[name] === undefined ? labels : { ...labels, [name]: labels[name].split(',').map(resolved).join(',') };
}
