import type { JSONBody } from '../../../../api/http/request-body.js';
import { withHostPaths } from '../../../../manager/volumes/shown-text.js';
import { complete } from '../../../../model/encoding/codec.js';
import { ShoalError } from '../../../../model/errors.js';
import { nodeReference } from '../../../../model/node/node-names.js';
import { quotePath } from '../../../../model/shell-words.js';
import { joinedNames } from '../../../../model/text.js';
import type { BackupSnapshot, Node, RestoreOrder, Volume } from '../../../../model/types.js';
import { quotedValue } from '../../../../model/validate/check.js';
import { isDirectoryName } from '../../../../model/volume/aliases.js';
import { cleanPath, isPathWithin } from '../../../../model/volume/directories.js';
import { hostMountsOf } from '../../../../model/volume/host-mounts.js';
import { nameOfVolume } from '../../../../model/volume/storage.js';
import type { View } from '../../../../store/view.js';
import { damagedRepositoryText } from '../../machine/backup-machine.js';
import { directoryNamed } from '../../mounts/aliased-volumes.js';
import { unlistedPathNamed } from '../host-paths.js';
import { shortSnapshotID } from '../labels.js';
import { isReplacedData } from '../replaced-data.js';
import { backupSelection } from '../selection.js';
import { Subjects } from '../subjects.js';
import { isKnownDamaged } from '../verification/checks.js';
import type { OpenedRepository } from './requests.js';
import { currentVolumes } from './requests.js';

export interface FoundRestore extends OpenedRepository {
  /** The node that has listed the repository. */
  reader: Node;
  snapshot: BackupSnapshot;
  /** The snapshot's volumes that are restored. */
  sources: string[];
  warnings: string[];
  /** Of the volume that was asked for, in the snapshot. */
  name: string;
  /** '': all volumes of the snapshot, under their own names. */
  as: string;
  from: Node | undefined;
  to: Node | undefined;
}

/** The field `Path`, from the top of the volume. */
export function requestedPath(body: JSONBody): string {
  const text = body.string('Path');
  const names = text.split('/').filter((name) => name !== '.');
  if (names.includes('..') || text.includes('\0') || Buffer.byteLength(text) > 3_800)
    throw new ShoalError('invalid-argument', `${quotedValue(text)} is not a path in a volume, such as /2026/cat.jpg`);
  return cleanPath(names.join('/'));
}

/** The fields of the order that say how the data gets into the volumes. `Path`: of a restore in place. `reference`: what the caller has named. */
export function restoreMode(
  view: View,
  restore: FoundRestore,
  body: JSONBody,
  Path: string | undefined,
  reference: string,
): Partial<RestoreOrder> {
  const { snapshot, name, as, from } = restore;
  const id = shortSnapshotID(snapshot.ID);
  const commandFor = (path: string) => {
    const flags = {
      path,
      from: from && nodeReference(view, from),
      node: body.string('Node'),
      repository: body.string('Repository'),
      'password-secret': body.string('PasswordSecret'),
      'credentials-secret': body.string('CredentialsSecret'),
    };
    const words = Object.entries(flags).flatMap(([flag, value]) => (value ? [`--${flag}`, value] : []));
    return ['shoal', 'volume', 'restore', directoryNamed(view, name) ?? name, ...(path ? [] : ['--in-place']), ...words]
      .map(quotePath)
      .join(' ');
  };
  if (
    isReplacedData(snapshot) &&
    snapshot.Path !== '/' &&
    !(Path && snapshot.Path && isPathWithin(Path, snapshot.Path))
  )
    throw new ShoalError(
      'failed-precondition',
      `the snapshot ${id} has only what a restore has replaced: run "${commandFor(snapshot.Path)} --snapshot ${id}"`,
    );
  const root = unlistedPathNamed(view, name) ?? '/';
  const [own] = hostMountsOf(view.byName('Service', reference)?.Spec?.TaskTemplate)
    .flatMap(({ path }) => (isPathWithin(path, root) ? path : []))
    .sort();
  if (own && own !== root && !as && (Path ?? '/') === '/')
    throw new ShoalError(
      'failed-precondition',
      `${reference} mounts only ${own}, which is saved as a part of ${root}: run "${commandFor(own.slice(root.length))} --snapshot ${id}"`,
    );
  if (Path && as) throw new ShoalError('invalid-argument', '--as cannot be combined with --path or --in-place');
  if (Path) return { InPlace: complete('InPlaceRestore', { Path, Command: commandFor(body.string('Path') && Path) }) };
  if (snapshot.IsDump) return {};
  if (as) return { ShortageAdvice: '. To get single files back, use --path instead of --as' };
  if (!isDirectoryName(name) && currentVolumes(view, name).length === 0) return {};
  return {
    ShortageAdvice: `. To get single files back, use --path. To overwrite all of ${withHostPaths(view, joinedNames(restore.sources, 'and'))} without a second copy, while its tasks are stopped, run "${commandFor('')} --snapshot ${id}"`,
  };
}

/** Both the snapshot and the one that saves the overwritten files could refer to lost data. */
export function requireSoundRepository(view: View, { repository, reader }: FoundRestore): void {
  if (!isKnownDamaged(view, repository.Location, reader.ID)) return;
  throw new ShoalError(
    'failed-precondition',
    `${damagedRepositoryText}. Until then, --path and --in-place could lose the files that they overwrite; a restore without them, or with --as NAME, keeps the current data`,
  );
}

/** What backups of the volumes leave out today. A path that is asked for by name is restored all the same. */
export function currentExclusions(view: View, volumes: readonly Volume[], path: string): string[] {
  const subjects = new Subjects(view);
  return volumes.flatMap((volume) => {
    const [name, { subject, labelled }] = [nameOfVolume(volume), subjects.ofVolume(volume)];
    const { Excluded } = backupSelection(view, labelled?.subject ?? subject);
    return Excluded.filter(
      (one) => one.split('/')[0] === name && (path === '/' || !isPathWithin(path, one.slice(name.length))),
    );
  });
}
