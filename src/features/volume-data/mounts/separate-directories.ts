import { repositoryDirectories } from '../../../manager/volumes/repository-directories.js';
import { dataMountsOf, futureTask } from '../../../manager/volumes/service-data.js';
import { ShoalError } from '../../../model/errors.js';
import type { Service, ServiceSpec } from '../../../model/types.js';
import {
  cleanPath,
  containsPath,
  isPathWithin,
  labelledDirectoriesOf,
  volumeDirectoriesLabel,
} from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';
import { backupLabels, isFolder } from '../backups/labels.js';
import { backupLabelsOf } from '../backups/settings.js';

/** Throws if a restore of one directory would also replace that of another service, or the service's repository. */
export function requireSeparateDirectories(view: View, service: Service): Service {
  const own = labelledDirectoriesOf(service.Spec?.Labels);
  if (own.length === 0) return service;
  const repository = backupLabels.repository.read(backupLabelsOf(view, service.Spec)) ?? '';
  const others = [...view.list('Service')]
    .filter(({ ID }) => ID !== service.ID)
    .flatMap(({ Spec }) => labelledDirectoriesOf(Spec?.Labels))
    .filter((path) => !own.includes(path));
  for (const other of isFolder(repository) ? [...others, repository] : others) {
    const path = own.find((one) => isPathWithin(one, other) || isPathWithin(other, one));
    if (path === undefined) continue;
    const what = other === repository ? 'the backup repository' : 'a directory of another service';
    throw new ShoalError(
      'invalid-argument',
      `${volumeDirectoriesLabel}: ${path} must not contain or be inside ${other}, ${what}`,
    );
  }
  return service;
}

/** About the repositories that a bad release could destroy, once the service is written. A sidecar may need to write there, so it is not refused. */
export function writableRepositoryWarnings(view: View, spec: ServiceSpec): string[] {
  const own = labelledRepositoriesOf(spec);
  if (own.length === 0 && writableDirectoriesOf(view, spec).length === 0) return [];
  const others = [...view.list('Service')].flatMap(({ Spec }) => (Spec?.Name === spec.Name ? [] : Spec!));
  const known = [...repositoryDirectories(view), ...others.flatMap(labelledRepositoriesOf)];
  const added = own.filter((one) => !known.includes(one));
  return [
    ...exposuresOf(view, spec, [...own, ...known]),
    ...others.flatMap((other) => exposuresOf(view, other, added)),
  ];
}

const labelledRepositoriesOf = ({ Labels }: ServiceSpec) =>
  [backupLabels.repository.read(Labels) ?? ''].filter(isFolder).map(cleanPath);

const writableDirectoriesOf = (view: View, spec: ServiceSpec) =>
  dataMountsOf(view, futureTask(spec, 1)).filter(({ kind, isWritable }) => kind === 'directory' && isWritable);

function exposuresOf(view: View, spec: ServiceSpec, repositories: readonly string[]): string[] {
  return writableDirectoriesOf(view, spec).flatMap(({ source: path, target }) => {
    const repository = repositories.find((one) => containsPath(path, one));
    return repository
      ? `${spec.Name} can delete or replace the backup repository ${repository} through its mount at ${target}: make that mount read-only, or keep the repository outside ${path}`
      : [];
  });
}
