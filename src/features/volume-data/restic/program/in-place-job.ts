import { lstatSync } from 'node:fs';
import { dirname } from 'node:path';
import { ShoalError } from '../../../../model/errors.js';
import { isPathWithin } from '../../../../model/volume/directories.js';
import { replacedSeriesOf } from '../../backups/replaced-data.js';
import { closing, errnoCodeOf, namesInFolder, openRootFolder, syncFileSystem } from '../../copier/system-calls.js';
import type { PathSelection } from '../../machine/volume-paths.js';
import { withExcluded } from '../../machine/volume-paths.js';
import type { TaskOf } from '../job.js';
import { folderInSnapshot } from '../job.js';
import { requireRoom } from './disk-room.js';
import { pathInSnapshot, requireSoundTree, visitFiles } from './files-job.js';
import { removeChangedLinks } from './hard-links.js';
import { excludeAllBut, excludePath, excludeUnselected } from './path-patterns.js';
import { askForSnapshots, requireSnapshot } from './repository-jobs.js';
import type { Restic } from './restic.js';
import { runRestore } from './restore-job.js';
import { createSnapshot } from './save-job.js';
import type { ResticSnapshot } from './snapshot-tags.js';
import { describeSnapshot, excludedFrom, ownTag, roomOf, textTag } from './snapshot-tags.js';

type InPlaceTask = TaskOf<'restore-in-place'>;

/** What is restored of one volume. Paths are the same in the container and in the snapshot. */
interface Target {
  volume: string;
  path: string;
  /** The deepest directory above `path` that exists. restic creates the others as they were saved. */
  base: string;
  selection: PathSelection;
}

const refusal = (why: string) => new ShoalError('failed-precondition', why);

/** restic compares the contents of the files that exist, and downloads only what differs. */
export async function restoreInPlace(restic: Restic, task: InPlaceTask): Promise<void> {
  const snapshot = await requireSnapshot(restic, task.snapshotID);
  const targets = Object.keys(task.live).map((volume) => targetOf(task, snapshot, volume));
  await requireSoundTree(
    restic,
    snapshot.id,
    targets.map(({ path }) => path),
  );
  if (task.step === 'check') return checkTargets(restic, task, snapshot, targets);
  const former = await saveReplacedData(restic, task, snapshot, targets);
  restic.report({ is: 'finding', finding: { IsUndecided: true, Snapshots: former.map(describeSnapshot) } });
  for (const target of targets) {
    const { base, path, volume } = target;
    const folder = folderInSnapshot(volume);
    const root = openRootFolder(folder);
    const selection = [`${snapshot.id}:${base}`, `--target=${base}`, ...filtersOf(target)];
    const paths = target.selection.included?.map((name) => `${folder}/${name}`) ?? [path];
    await removeChangedLinks(restic, { selection, base, paths, excluded: excludedPathsOf(target) });
    await runRestore(restic, [...selection, '--delete'], folder, root);
    await syncFileSystem(root);
  }
}

const exclusionsOf = (task: InPlaceTask, snapshot: ResticSnapshot) => [
  ...new Set([...excludedFrom(snapshot), ...task.excluded]),
];

const hasData = (task: InPlaceTask, targets: Target[]) =>
  targets.some(({ path }) =>
    task.path === '/' ? closing(openRootFolder(path), (root) => !namesInFolder(root).next().done) : statusOf(path),
  );

function targetOf(task: InPlaceTask, snapshot: ResticSnapshot, volume: string): Target {
  const selection = withExcluded(task.live[volume]!, volume, exclusionsOf(task, snapshot));
  const path = pathInSnapshot(volume, task.path);
  const isNeighbour = task.path !== '/' && selection.included?.includes(task.path.slice(1)) === false;
  if (isNeighbour || selection.excluded.some((one) => isPathWithin(task.path, `/${one}`)))
    throw refusal(`${task.path} is excluded from this backup of ${volume}`);
  // The directory around a single file keeps its owner and mode.
  if (selection.included) return { volume, path, selection, base: folderInSnapshot(volume) };
  let base = '';
  for (const name of dirname(path).split('/').slice(1)) {
    const status = statusOf(`${base}/${name}`);
    if (status === undefined) break;
    base += `/${name}`;
    if (!status.isDirectory())
      throw refusal(
        `${base.slice(folderInSnapshot(volume).length)} is now a file or a symbolic link; restore that path instead`,
      );
  }
  return { volume, path, selection, base };
}

const excludedPathsOf = ({ volume, path, selection }: Target) =>
  selection.excluded.map((one) => pathInSnapshot(volume, `/${one}`)).filter((one) => isPathWithin(one, path));

/** restic neither writes nor deletes what is excluded, and does not accept includes beside excludes. */
function filtersOf(target: Target): string[] {
  const { base, path, selection } = target;
  if (selection.included) return excludeAllBut('', selection.included);
  const names = path.slice(base.length).split('/');
  return [
    ...names.slice(1).flatMap((name, at) => excludeAllBut(names.slice(0, at + 1).join('/'), [name])),
    ...excludedPathsOf(target).map((one) => excludePath(one.slice(base.length))),
  ];
}

async function checkTargets(
  restic: Restic,
  task: InPlaceTask,
  snapshot: ResticSnapshot,
  targets: Target[],
): Promise<void> {
  const neededByDevice = new Map<number, number>();
  for (const target of targets) {
    const { volume } = target;
    const folder = folderInSnapshot(volume);
    // restic removes a directory that the snapshot lacks with all of its contents.
    let endangered = excludedPathsOf(target).filter(statusOf);
    let growth_bytes = 0;
    await visitFiles(restic, { ...task, volume }, ['--recursive'], ({ path, type, size = 0 }) => {
      if (type === 'dir') endangered = endangered.filter((one) => dirname(one) !== path);
      else growth_bytes += Math.max(0, size - (statusOf(path)?.size ?? 0));
    });
    if (endangered[0])
      throw refusal(
        `${endangered[0].slice(folder.length)} in ${volume} has no backup, and would be removed with its directory; move it away first`,
      );
    const { dev } = lstatSync(folder);
    // The lengths of files include their holes.
    const needed_bytes =
      (neededByDevice.get(dev) ?? 0) + Math.min(growth_bytes, roomOf(snapshot, volume) || growth_bytes);
    neededByDevice.set(dev, needed_bytes);
    requireRoom(folder, 'the missing files', needed_bytes, '. Free up disk space, or restore less with --path');
  }
  // This writes the same kind of lock as the backup of the replaced data will.
  if (hasData(task, targets))
    restic.check(await restic.runWithLock(['key', 'list'], 0, { isBrief: true }), 'save the current files in');
}

/** Resolves with the snapshot that has it, unless nothing is replaced. */
async function saveReplacedData(
  restic: Restic,
  task: InPlaceTask,
  restored: ResticSnapshot,
  targets: Target[],
): Promise<ResticSnapshot[]> {
  const restoreTag = `restore=${task.restoreID}`;
  const earlier = await askForSnapshots(restic, [`--tag=${restoreTag}`], {});
  if (earlier.length > 0 || task.step === 'resume' || !hasData(task, targets)) return earlier;
  restic.report({ is: 'finding', finding: { IsUndecided: false } });
  const tags = [
    ownTag,
    restoreTag,
    ...textTag('stack', task.stack),
    ...textTag('path', task.path),
    ...targets.map(({ volume }) => `volume=${volume}`),
    ...exclusionsOf(task, restored).flatMap((path) => textTag('exclude', path)),
  ];
  const [series, time_ms, paths] = [
    replacedSeriesOf(describeSnapshot(restored)),
    Date.now(),
    targets.map(({ path }) => path),
  ];
  const excludes = excludeUnselected(Object.fromEntries(targets.map(({ volume, selection }) => [volume, selection])));
  const { snapshot_id } = await createSnapshot(restic, { series, time_ms, tags, total_bytes: 0 }, [
    `--parent=${restored.id}`,
    ...excludes,
    ...paths,
  ]);
  return [{ id: snapshot_id!, time: new Date(time_ms).toISOString(), hostname: series, paths, tags }];
}

/** Undefined also if a file or a circle of links has taken the place of a directory above it. */
function statusOf(path: string) {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if (['ENOTDIR', 'ELOOP'].includes(errnoCodeOf(error) ?? '')) return undefined;
    throw error;
  }
}
