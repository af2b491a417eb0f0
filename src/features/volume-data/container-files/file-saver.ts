import { posix } from 'node:path';
import { Limiter } from '../../../model/async/limiter.js';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import { volumePlacementOf } from '../../../model/service/local-volumes.js';
import { taskIDInName } from '../../../model/task/task-names.js';
import { keptOfSeries } from '../../../model/trash.js';
import type { Task } from '../../../model/types.js';
import { copyLabel, copyVolumeName } from '../../../model/volume/copies.js';
import { unpinnedLabel } from '../../../model/volume/host-mounts.js';
import {
  isOfSavedFiles,
  receiptName,
  type SavedFiles,
  savedFilesIn,
  savedFilesLabel,
  savedVolumeOf,
} from '../../../model/volume/saved-files.js';
import type { EngineVolumes } from '../../../worker/engine/engine.js';
import type { NodeContext } from '../../../worker/tasks/node-feature.js';
import { isByproductPath, isScratchPath, parentsOf } from '../../../worker/volumes/data-paths.js';
import type { CopyVolumes } from '../machine/copy-volumes.js';
import type { VolumeProtection } from '../protection/volume-protection.js';

/** A container that has ended by itself within this time is one of a crash loop, or of a job. */
const brief_ms = 3_600_000;
/** For a receipt. A directory with more subdirectories is a program's own index, into which nobody mounts a volume. */
const directories_max = { all: 100, siblings: 20 };

export interface ChangedContainer {
  name: string;
  serviceID: string;
  isRunning: boolean;
}

/** What the saving of files needs of an engine. */
export interface FilesEngine {
  volumes: Pick<EngineVolumes, 'list' | 'has'>;
  removeVolume(name: string): Promise<void>;
  /** Undefined if the container is gone, or has no files that the engine could read. */
  inspect(id: string): Promise<ChangedContainer | undefined>;
  /** The files and empty directories that the container has added or changed. May be empty if no file with contents passes `isData`. */
  changesOf(id: string, isData: (path: string) => boolean): Promise<string[]>;
  /** Throws unless the disk can take these files of the container. */
  requireRoom(id: string, paths: readonly string[]): Promise<void>;
  /** Copies those paths that exist into a volume, and resolves with the sizes of the files. Throws if the volume does not exist. */
  copy(id: string, paths: readonly string[], volume: string): Promise<Map<string, number>>;
  /** Fills a new copy: each volume, by its name, with a directory of the saved copy. */
  restore(savedID: string, copyID: string, directories: ReadonlyMap<string, string>): Promise<void>;
  /** Aborts the copying. */
  stop(): void;
}

/** Copies the own files of containers into volumes if any look like data. Managers make entries of the trash of those. */
export class FileSaver {
  readonly #queue = new SerialQueue();
  /** A node that starts looks at all containers of its task history. */
  readonly #looks = new Limiter(4);

  constructor(
    private readonly node: Pick<NodeContext, 'clock' | 'log'>,
    readonly engine: FilesEngine,
    private readonly protection: VolumeProtection,
  ) {
    void this.#queue.run(() => this.#removeSurplus());
  }

  /** See `NodeFeature.saveFiles`. It saves a task's container once while that runs, and once afterwards. */
  async save(id: string, task?: Task): Promise<void> {
    if (task && (task.OneOff || volumePlacementOf(task.ServiceLabels) === 'ignore')) return;
    const unpinned = unpinnedLabel.read(task?.ServiceLabels) ?? [];
    const isKept = (path: string) =>
      ![...parentsOf(path), path].some((one) => isScratchPath(one) || unpinned.includes(one));
    const isData = (path: string) => isKept(path) && !isByproductPath(path);
    const container = await this.engine.inspect(id);
    if (container === undefined) return;
    const copyID = `${taskIDInName(container.name)}-${container.isRunning ? 'early' : 'files'}`;
    const isSaved = () => this.engine.volumes.has(receiptName(copyID));
    const look = () => this.engine.changesOf(id, isData);
    const changes = container.isRunning ? look() : this.#looks.run(async () => ((await isSaved()) ? [] : look()));
    const paths = (await changes).filter(isKept);
    if (!paths.some(isData)) return;

    const name = `${container.name.replace(/\.[^.]*$/, '')}.files`;
    const volume = copyVolumeName(copyID, name);
    const copy = async () => {
      if (await isSaved()) return;
      await this.engine.requireRoom(id, paths);
      await this.protection.createProtected(volume, { [copyLabel]: copyID, [savedFilesLabel]: '' });
      const sizes = await this.engine.copy(id, paths, volume);
      const data = [...sizes.keys()].filter((path) => sizes.get(path)! > 0 && isData(path));
      if (data.length === 0) await this.engine.removeVolume(volume);
      const saved: SavedFiles = {
        copyID,
        containerID: id,
        serviceID: container.serviceID,
        name,
        savedAt_ms: this.node.clock.now(),
        size_bytes: sizes.values().reduce((sum, size) => sum + size, 0),
        directories: directoriesOf(data),
        isWhole: !container.isRunning && (await this.engine.inspect(id))?.name === container.name,
        isBrief: task?.ID === taskIDInName(container.name) && this.#isBrief(task),
      };
      await this.protection.createProtected(receiptName(copyID), { [savedFilesLabel]: JSON.stringify(saved) });
    };
    await this.#queue
      .run(() => copy().finally(() => this.#removeSurplus()))
      .catch((cause) => {
        const advice = `To go on without them, run "docker rm -f ${container.name}" on that node`;
        throw new ShoalError(codeOf(cause), `its files cannot go to the trash: ${messageOf(cause)}. ${advice}`, {
          cause,
        });
      });
  }

  #isBrief({ Status, ReusedContainerID, CreatedAt }: Task): boolean {
    const hasEndedItself = Status?.State === 'failed' || Status?.State === 'complete';
    return hasEndedItself && !ReusedContainerID && Date.parse(Status.Timestamp) - Date.parse(CreatedAt) < brief_ms;
  }

  /** Removes what an interruption has left, all but the best copy of each container, and the middle of crash loops. Never rejects. */
  async #removeSurplus(): Promise<void> {
    try {
      const own = (await this.engine.volumes.list()).filter(isOfSavedFiles);
      const copies = own.filter(({ Labels }) => copyLabel in Labels);
      const receipts = own.flatMap((one) => savedFilesIn(one) ?? []).sort((a, b) => a.savedAt_ms - b.savedAt_ms);
      const complete = receipts.filter((one) => copies.some(({ Name }) => Name === savedVolumeOf(one)));
      const best = Array.from(Map.groupBy(complete, ({ containerID }) => containerID).values(), bestOf);
      const loops = Map.groupBy(best, (one) => (one.isBrief ? one.serviceID + one.name : one.copyID));
      const kept = [...loops.values()].flatMap((all) => keptOfSeries(all, ({ savedAt_ms }) => savedAt_ms));
      for (const { Name } of copies)
        if (!kept.some((one) => savedVolumeOf(one) === Name)) await this.engine.removeVolume(Name);
      for (const one of receipts)
        if (!kept.includes(one) && !(await this.engine.inspect(one.containerID)))
          await this.engine.removeVolume(receiptName(one.copyID));
    } catch (error) {
      this.node.log.debug('cannot remove outdated files of containers', { reason: messageOf(error) });
    }
  }
}

/** For volumes that are to be removed. If the files of a container cannot be saved yet, the containers stay, and so do the volumes. */
export async function removeSavedTasks(
  copies: Pick<CopyVolumes, 'users' | 'removeStoppedTasks'>,
  saver: Pick<FileSaver, 'save'> | undefined,
  volumes: readonly string[],
): Promise<void> {
  const stopped = (await copies.users(volumes)).filter(({ isTask, isRunning }) => isTask && !isRunning);
  const saves = await Promise.allSettled(stopped.map(({ id }) => saver?.save(id)));
  if (saves.every(({ status }) => status === 'fulfilled')) await copies.removeStoppedTasks(volumes);
}

/** The newest copy, unless a prune has cut that short and its task has an earlier one. */
function bestOf(copies: readonly SavedFiles[]): SavedFiles {
  const last = copies.at(-1)!;
  const early = last.copyID.replace(/-files$/, '-early');
  return last.isWhole ? last : (copies.find(({ copyID }) => copyID === early) ?? last);
}

function directoriesOf(files: readonly string[]): string[] {
  const byParent = Map.groupBy(new Set(files.flatMap(parentsOf)), posix.dirname);
  return [...byParent.values()]
    .flatMap((siblings) => (siblings.length > directories_max.siblings ? [] : siblings))
    .filter((path) => path.length < 200)
    .sort((a, b) => parentsOf(a).length - parentsOf(b).length)
    .slice(0, directories_max.all);
}
