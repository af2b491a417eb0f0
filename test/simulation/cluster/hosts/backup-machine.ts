import { createHash } from 'node:crypto';
import { findSuspicion } from '../../../../src/features/volume-data/backups/suspect-snapshots.js';
import type {
  BackupMachine,
  KeyChange,
  RepositoryUse,
  SaveRequest,
  SnapshotRestore,
} from '../../../../src/features/volume-data/machine/backup-machine.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { BackupSnapshot, SnapshotFile } from '../../../../src/model/types.js';
import { taskOf } from './engine.js';
import type { MachineSteps } from './machine-steps.js';
import type { Repository } from './repository.js';
import type { StoredCopy } from './volume-disk.js';
import { volume_bytes } from './volume-transfer.js';

/** What a simulated daemon does with its host's repository. */
export class SimulatedBackupMachine implements BackupMachine {
  constructor(private readonly steps: MachineSteps) {}

  prepare(use: RepositoryUse, { mayCreate }: { mayCreate: boolean }): Promise<BackupSnapshot[]> {
    return this.inRepository(use, ({ snapshots }) => snapshots.map(({ description }) => description), mayCreate);
  }

  save(use: RepositoryUse, request: SaveRequest): Promise<BackupSnapshot> {
    const { mountedCopies } = this.steps.host.volumes;
    const copyID = 'copyID' in request.source ? request.source.copyID : use.workID;
    mountedCopies.add(copyID);
    return this.saveMounted(use, request).finally(() => mountedCopies.delete(copyID));
  }

  private async saveMounted(use: RepositoryUse, request: SaveRequest): Promise<BackupSnapshot> {
    const { series: Series, stack: Stack, volumes, source } = request;
    const disk = this.steps.host.volumes;
    const Time = new Date(request.time_ms).toISOString();
    const contents = await this.inRepository(use, () => {
      disk.onMoment('saving');
      return this.read(request);
    });
    const Sizes = Object.fromEntries(
      volumes.map((name) => [name, volume_bytes / (contents.get(name)?.isShrunk ? 10 : 1)]),
    );
    const Size = Object.values(Sizes).reduce((sum, size) => sum + size, 0);
    use.onProgress({ done_bytes: Size / 2, total_bytes: Size });
    await this.steps.take(() => {}, this.steps.ground.world.between(100, 1_500));
    return this.inRepository(use, (repository) => {
      // Reading goes on until the end, and the program would save a folder that has been emptied meanwhile.
      if ('copyID' in source && disk.copies.get(source.copyID)?.contents !== contents) contents.clear();
      const ID = createHash('sha256').update(String(repository.made.length)).digest('hex');
      const fields = { ID, Time, Series, Stack, Size, Sizes, Volumes: [...volumes], IsDump: !('copyID' in source) };
      const unjudged = complete('BackupSnapshot', { ...fields, Histories: { ...request.histories } });
      const Suspicion = request.baseline ? findSuspicion(unjudged, request.baseline) : '';
      const snapshot = {
        description: { ...unjudged, Suspicion },
        contents,
        ...('data' in source && { data: source.data }),
      };
      repository.snapshots.push(snapshot);
      repository.made.push(snapshot);
      repository.onSave(snapshot, this.steps.host);
      disk.onMoment('saved');
      return snapshot.description;
    });
  }

  forget(use: RepositoryUse, _series: string, snapshotIDs: readonly string[]): Promise<void> {
    return this.inRepository(use, (repository) => {
      repository.snapshots = repository.snapshots.filter(({ description }) => !snapshotIDs.includes(description.ID));
    });
  }

  list(use: RepositoryUse): Promise<BackupSnapshot[]> {
    return this.inRepository(use, ({ snapshots }) => snapshots.map(({ description }) => description));
  }

  readDump(use: RepositoryUse, snapshotID: string): Promise<Buffer> {
    return this.inRepository(use, ({ snapshots }) =>
      Buffer.from(snapshots.find(({ description }) => description.ID === snapshotID)?.data ?? []),
    );
  }

  async restore(use: RepositoryUse, { snapshotID, copyID, volumes }: SnapshotRestore): Promise<void> {
    const disk = this.steps.host.volumes;
    const find = ({ snapshots }: Repository) => {
      const found = snapshots.find(({ description }) => description.ID === snapshotID);
      if (found === undefined) throw new ShoalError('not-found', `there is no snapshot ${snapshotID}`);
      const missing = volumes.find(({ source }) => !found.contents.has(source));
      if (missing !== undefined) throw new ShoalError('not-found', `the snapshot has no volume ${missing.source}`);
      if (disk.isFull) throw new ShoalError('failed-precondition', `${this.steps.host.name} has too little room`);
      return found;
    };
    await this.inRepository(use, (repository) => {
      find(repository);
      disk.keep(copyID, { contents: new Map(), isComplete: false });
    });
    await this.steps.take(() => {}, this.steps.ground.world.between(100, 1_000));
    await this.inRepository(use, (repository) => {
      const { contents } = find(repository);
      disk.commit(copyID, new Map(volumes.map(({ name, source }) => [name, contents.get(source)])));
    });
  }

  /** Simulated volumes have no files. */
  restoreInPlace(): Promise<void> {
    return Promise.reject(new ShoalError('not-supported', 'a simulated node restores only whole copies'));
  }

  listFiles(use: RepositoryUse): Promise<SnapshotFile[]> {
    return this.inRepository(use, () => []);
  }

  /** Only for the keys of workers: no scenario rotates a password. */
  changeKeys(use: RepositoryUse, { ifMissing }: KeyChange): Promise<void> {
    const key = Buffer.from(use.access.WorkerKey ?? []).toString();
    return this.inRepository(use, ({ keys }) => void keys.add(key), ifMissing === 'create');
  }

  /** Its repository is never damaged. */
  check(use: RepositoryUse): Promise<void> {
    return this.inRepository(use, () => {});
  }

  runIsolated(): Promise<void> {
    return this.steps.inEngine(() => {});
  }

  private read({ source, volumes }: SaveRequest): StoredCopy['contents'] {
    const disk = this.steps.host.volumes;
    if ('copyID' in source) {
      const copy = disk.copies.get(source.copyID);
      if (!copy?.isComplete) throw new ShoalError('failed-precondition', `the copy ${source.copyID} is not complete`);
      return copy.contents;
    }
    if ('taskID' in source && !disk.engine.running().some((one) => taskOf(one) === source.taskID))
      throw new ShoalError('failed-precondition', `the task ${source.taskID} does not run`);
    return new Map(volumes.map((name) => [name, disk.read(name)]));
  }

  private inRepository<T>(use: RepositoryUse, effect: (repository: Repository) => T, mayCreate = false): Promise<T> {
    return this.steps.inEngine(() => {
      const { repository } = this.steps.host.volumes;
      if (use.signal.aborted || !this.steps.alive()) throw new ShoalError('unavailable', 'the work was ended');
      if (repository?.location !== use.location || !repository.isReachable)
        throw new ShoalError('unavailable', `${use.location} cannot be reached`);
      if (![repository.password, ...repository.keys].includes(Buffer.from(use.access.Password).toString()))
        throw new ShoalError('forbidden', `the password of ${use.location} is wrong`);
      repository.exists ||= mayCreate;
      if (!repository.exists) throw new ShoalError('not-found', `there is no repository at ${use.location}`);
      return effect(repository);
    });
  }
}
