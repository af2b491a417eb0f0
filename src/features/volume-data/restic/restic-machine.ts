import { hash } from 'node:crypto';
import { basename, dirname } from 'node:path';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import type { Runtime } from '../../../model/runtime.js';
import type {
  BackupSnapshot,
  RepositoryCheckOrder,
  SnapshotFile,
  VerifyCommand,
  VolumeDescription,
} from '../../../model/types.js';
import { copyVolumeName, copyVolumeNames } from '../../../model/volume/copies.js';
import { cleanPath, isPathWithin } from '../../../model/volume/directories.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import type { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import { ToolImages } from '../../../worker/helper-containers/tool-images.js';
import { runIsolated } from '../backups/verification/isolated-command.js';
import { exclusionVariable } from '../copier/excluded-paths.js';
import type { HelperMount } from '../copier/mount-identity.js';
import { volumeDataLabels } from '../labels.js';
import type {
  BackupFinding,
  BackupMachine,
  FileListing,
  InPlaceRequest,
  KeyChange,
  RepositoryUse,
  SaveRequest,
  SnapshotRestore,
} from '../machine/backup-machine.js';
import { receiverCapabilities } from '../machine/copier-capabilities.js';
import { type CopyVolumes, volumeMount } from '../machine/copy-volumes.js';
import { stagedVolumes } from '../machine/volume-paths.js';
import { readCommandOutput } from './command-output.js';
import { kindOf, readCredentials } from './credentials.js';
import type { LiveVolumes } from './job.js';
import { folderInSnapshot, type JobTask, places, usesPersistentCache, workerKeyAdvice } from './job.js';
import { type DumpSource, runJob } from './job-run.js';
import { repositoryProxy } from './repository-proxy.js';

export interface ResticMachineParts extends Pick<Runtime, 'clock' | 'log'> {
  nodeID: string;
  engine: EngineAccess;
  volumes: CopyVolumes;
  containers: ProgramContainers;
  /** Runs `work` when nothing else works on the copy. */
  alone(copyID: string, work: () => Promise<void>): Promise<void>;
  /** Before volumes themselves are read or written. A machine that only reads repositories has none of these. */
  requireSources?(volumes: readonly string[], workID: string): Promise<void>;
  provideTargets?(volumes: readonly VolumeDescription[]): Promise<void>;
  identityVariableOf?(mounts: readonly HelperMount[]): string;
}

interface JobContainer {
  task: JobTask;
  /** A node runs one container for it at a time. They share a host name, by which restic knows the lock of one that was killed as stale. */
  subject: string;
  mounts?: readonly object[];
  capabilities?: readonly string[];
  dump?: DumpSource;
}

const restic = {
  name: 'restic',
  program: 'volume-restic',
  otherImage: 'that has restic and ssh with the cluster label shoal.volume.backup.image',
} as const;

/** Named like an anonymous volume, so that nodes do not report it as somebody's data. */
const cacheMount = {
  ...volumeMount(hash('sha256', 'shoal restic cache'), places.caches),
  VolumeOptions: { NoCopy: true, Labels: { [volumeDataLabels.cache.name]: 'restic' } },
};

/** Works on repositories with the real restic, in a container for each call. */
export class ResticMachine implements BackupMachine {
  readonly #images: ToolImages;

  constructor(private readonly parts: ResticMachineParts) {
    this.#images = new ToolImages(restic, parts.engine, parts.nodeID, parts.log);
  }

  prepare(use: RepositoryUse, { series, mayCreate }: { series: string; mayCreate: boolean }) {
    return this.#run(use, { task: { is: 'prepare', mayCreate, passwords: otherPasswordsOf(use) }, subject: series });
  }

  async save(use: RepositoryUse, { source, ...request }: SaveRequest): Promise<BackupSnapshot> {
    const { engine, clock } = this.parts;
    const { series, volumes, direct = [], excluded = [] } = request;
    const staged = stagedVolumes(volumes, direct, excluded);
    const unstaged = volumes.filter((name) => !staged.includes(name));
    if (unstaged.length > 0) await this.parts.requireSources?.(unstaged, use.workID);
    // The copy of a host directory is on the engine's disk, and the directory may be on another.
    const directories = this.parts.volumes.directories(staged).map(({ name }) => name);
    const originOf = (name: string) => (directories.includes(name) ? `/origins/${name}` : folderInSnapshot(name));
    const originMounts = directories.map((name) => ({
      ...this.parts.volumes.mountOf(name, originOf(name)),
      ReadOnly: true,
    }));
    const task = {
      is: 'save',
      ...request,
      isDump: !('copyID' in source),
      live: this.#selections(unstaged, excluded),
      ...(mayShareDisk(use.location) && { origins: 'copyID' in source ? volumes.map(originOf) : [places.scratch] }),
    } as const;
    const input: Partial<JobContainer> = !('copyID' in source)
      ? {
          mounts: [{ Type: 'volume', Target: places.volumes }],
          dump: (write, signal) =>
            'taskID' in source
              ? readCommandOutput(engine, clock, { ...source, write, signal })
              : writeInParts('data' in source ? [source.data] : source.stream, write),
        }
      : {
          mounts: [...(await this.#stagedMounts(source.copyID, staged)), ...(task.origins ? originMounts : [])],
          capabilities: ['DAC_OVERRIDE'],
        };
    const [snapshot] = await this.#run(use, { task, subject: series, ...input });
    return snapshot!;
  }

  async forget(use: RepositoryUse, series: string, snapshotIDs: readonly string[]): Promise<void> {
    await this.#run(use, { task: { is: 'forget', snapshotIDs }, subject: series });
    this.parts.log.info('removed expired snapshots', { repository: use.location, snapshots: snapshotIDs.join() });
  }

  list(use: RepositoryUse): Promise<BackupSnapshot[]> {
    return this.#run(use, { task: { is: 'list' }, subject: use.workID });
  }

  async readDump(use: RepositoryUse, snapshotID: string, name: string): Promise<Buffer> {
    const parts: Buffer[] = [];
    await this.streamDump({ ...use, onData: (part) => parts.push(part) }, snapshotID, name);
    return Buffer.concat(parts);
  }

  /** Gives the dump to `use.onData`. */
  async streamDump(use: RepositoryUse, snapshotID: string, name: string): Promise<void> {
    await this.#run(use, { task: { is: 'read', snapshotID, name }, subject: `read ${use.workID}` });
  }

  restore(use: RepositoryUse, { snapshotID, copyID, volumes, ...options }: SnapshotRestore): Promise<void> {
    const sources = volumes.map(({ source }) => source);
    // They become paths, patterns and an argument, and anybody with the password can write a snapshot.
    if (!/^[\da-f]+$/.test(snapshotID) || !sources.every((name) => /^[a-z\d][\w.-]*$/i.test(name)))
      return Promise.reject(new ShoalError('invalid-argument', 'the snapshot has an invalid id or name of a volume'));
    return this.parts.alone(copyID, async () => {
      const names = volumes.map(({ name }) => name);
      await this.parts.volumes.requireNoLoss(copyID, names);
      await this.parts.volumes.createCopy(copyID, names);
      const mounts = [
        { Type: 'tmpfs', Target: places.restored },
        volumeMount(copyVolumeName(copyID), places.state),
        // Where restic puts their folders, so that these get owner, mode and times too.
        ...volumes.map(({ name, source }) =>
          volumeMount(copyVolumeName(copyID, name), places.restored + folderInSnapshot(source)),
        ),
      ];
      const task = { is: 'restore', snapshotID, sources, ...options } as const;
      await this.#run(use, { task, subject: copyID, mounts, capabilities: receiverCapabilities });
    });
  }

  async restoreInPlace(use: RepositoryUse, { volumes: all, ...request }: InPlaceRequest): Promise<void> {
    const volumes: VolumeDescription[] = [];
    // A check creates no volume: the leader would take it for somebody's data.
    for (const one of all)
      if (request.step !== 'check' || one.Alias || (await this.parts.volumes.find(one.Name))) volumes.push(one);
    await this.parts.provideTargets?.(volumes);
    const task = {
      is: 'restore-in-place',
      ...request,
      live: this.#selections(volumes.map(({ Name }) => Name)),
    } as const;
    await this.#run(use, { task, subject: request.restoreID, capabilities: receiverCapabilities });
  }

  async listFiles(use: RepositoryUse, request: FileListing): Promise<SnapshotFile[]> {
    const files: SnapshotFile[] = [];
    const onFinding = ({ Files = [] }: BackupFinding) => files.push(...Files);
    await this.#run({ ...use, onFinding }, { task: { is: 'files', ...request }, subject: use.workID });
    return files;
  }

  async changeKeys(use: RepositoryUse, { change, ifMissing }: KeyChange): Promise<void> {
    await this.#provideImage(use); // a missing image must not pass for a missing repository
    const task = { is: 'keys', change, passwords: otherPasswordsOf(use), mayCreate: ifMissing === 'create' } as const;
    await this.#run(use, { task, subject: 'keys' }).catch((error) => {
      if (ifMissing !== 'skip' || codeOf(error) !== 'not-found') throw error;
    });
  }

  async check(use: RepositoryUse, { Subset, Repair }: RepositoryCheckOrder): Promise<void> {
    await this.#run(use, { task: { is: 'check', Subset, Repair }, subject: 'check' });
  }

  runIsolated(use: RepositoryUse, command: VerifyCommand, mounts: readonly object[]): Promise<void> {
    return runIsolated(this.parts, use, command, mounts);
  }

  #selections(volumes: readonly string[], excluded?: readonly string[]): LiveVolumes {
    return Object.fromEntries(volumes.map((name) => [name, this.parts.volumes.selectionOf(name, excluded)]));
  }

  async #stagedMounts(copyID: string, volumes: readonly string[]): Promise<object[]> {
    if (volumes.length === 0) return [];
    const names = copyVolumeNames(copyID, volumes);
    // The engine would create those that are missing, empty.
    if ((await this.parts.volumes.findAll(names)).length < names.length)
      throw new ShoalError('not-found', `the copy of ${volumes.join(', ')} has disappeared from this node`);
    const targets = [places.state, ...volumes.map(folderInSnapshot)];
    return names.map((name, at) => ({ ...volumeMount(name, targets[at]!), ReadOnly: true }));
  }

  async #run(use: RepositoryUse, container: JobContainer): Promise<BackupSnapshot[]> {
    const { location: name, access, rate, isDamaged = false } = use;
    const { task, dump } = container;
    const credentials = readCredentials(kindOf(name), access.Credentials);
    const proxy = repositoryProxy(name, access, process.env);
    const { running, location } = await this.#reach(use, container);
    const repository = { name, location, password: Buffer.from(access.Password).toString('base64'), rate, proxy };
    try {
      const { IsReadOnly: isReadOnly, IsWorkerKey: isWorkerKey } = access;
      const job = { repository: { ...repository, ...credentials, isReadOnly, isWorkerKey, isDamaged }, task };
      return await runJob(running.channel, job, { use, clock: this.parts.clock, dump });
    } finally {
      await running.stop();
    }
  }

  /** Starts the container with a way to the repository, whose location in it comes with it. */
  async #reach(use: RepositoryUse, container: JobContainer) {
    const { location } = use;
    if (kindOf(location) !== 'folder') return { running: await this.#start(use, container), location };
    const { task } = container;
    const running = await this.#start(use, container, location).catch(ignoreMissingFolder);
    if (running) return { running, location: places.repository };
    const missing = (folder: string, advice: string) =>
      new ShoalError('not-found', `the directory ${folder} does not exist on this node; ${advice}`);
    if (task.is === 'prepare' && use.access.IsWorkerKey) throw missing(location, workerKeyAdvice);
    if (!('mayCreate' in task)) throw missing(location, 'name the node that has it, or mount it');
    if (!task.mayCreate)
      throw missing(location, 'it had backups before: mount it, or create a repository there with `restic init`');
    const inParent = await this.#start(use, container, dirname(location)).catch(ignoreMissingFolder);
    if (inParent) return { running: inParent, location: `${places.repository}/${basename(location)}` };
    throw missing(dirname(location), 'create or mount it');
  }

  async #start(use: RepositoryUse, { task, subject, mounts = [], capabilities = [] }: JobContainer, folder?: string) {
    const { containers, nodeID } = this.parts;
    const image = await this.#provideImage(use);
    const name = `restic-${hash('sha256', JSON.stringify([nodeID, use.location, subject])).slice(0, 16)}`;
    const isLocal = folder !== undefined;
    const live = 'live' in task ? task.live : {};
    const ReadOnly = task.is !== 'restore-in-place' || task.step === 'check';
    const liveMounts = Object.keys(live).map((one) => ({
      ...this.parts.volumes.mountOf(one, folderInSnapshot(one)),
      ReadOnly,
    }));
    // restic enters no volume that is excluded as a whole.
    const guarded = Object.keys(live).filter((one) => live[one]!.included?.length !== 0);
    return containers.start({
      name,
      program: 'volume-restic',
      args: [],
      variables: [
        exclusionVariable(Object.values(live), Object.keys(live).map(folderInSnapshot)),
        ...(this.parts.identityVariableOf ? [this.parts.identityVariableOf(liveMounts)] : []),
        ...(task.is === 'restore-in-place' && task.isRecovery ? ['SHOAL_LINK_GUARD=optional'] : []),
      ],
      mountsHostPaths: liveMounts.some(({ Type }) => Type === 'bind'),
      capabilities: [
        ...new Set([
          ...capabilities,
          ...(isLocal ? ['DAC_OVERRIDE'] : []),
          ...(guarded.length > 0 ? ['SYS_ADMIN'] : []),
        ]),
      ],
      mounts: [
        { Type: 'tmpfs', Target: places.secrets, TmpfsOptions: { Mode: 0o700 } },
        { Type: 'volume', Target: places.scratch },
        ...(usesPersistentCache(task) ? [cacheMount] : []),
        ...(isLocal ? [{ Type: 'bind', Source: folder, Target: places.repository, ReadOnly: task.is === 'list' }] : []),
        ...mounts,
        ...liveMounts,
      ],
      overrides: {
        config: {
          Image: image.name,
          Entrypoint: image.command,
          Cmd: guarded.map(folderInSnapshot), // see program/link-guard.ts, which also drops SYS_ADMIN
          User: '0:0',
          Hostname: `shoal-${name}`,
          Healthcheck: { Test: ['NONE'] },
          NetworkDisabled: isLocal,
        },
        hostConfig: {
          Init: false, // all processes must end with the program
          ...(isLocal
            ? { SecurityOpt: ['no-new-privileges', 'label=disable'] }
            : { NetworkMode: use.access.UsesHostNetwork ? 'host' : 'bridge' }),
        },
      },
    });
  }

  async #provideImage({ signal, access }: RepositoryUse) {
    await this.parts.containers.removeLeftovers(); // not later: it would take the container of which the image is made
    return this.#unlessCancelled(signal, this.#images.provide(access.Image));
  }

  /** `work` goes on, as others may wait for it too. */
  async #unlessCancelled<Result>(signal: AbortSignal, work: Promise<Result>): Promise<Result> {
    let onAbort = () => {};
    const cancelled = new Promise<never>((_, reject) => {
      onAbort = () => reject(new ShoalError('unavailable', 'the work was cancelled'));
    });
    signal.addEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
    return Promise.race([work, cancelled]).finally(() => signal.removeEventListener('abort', onAbort));
  }
}

/** Not if the node's owner says that the directory outlasts its disk, as the machine's temporary directory does for the hosts of a lab. */
function mayShareDisk(location: string): boolean {
  const offsite = process.env.SHOAL_OFFSITE_DIRECTORY;
  return kindOf(location) === 'folder' && !(offsite && isPathWithin(location, cleanPath(offsite)));
}

const otherPasswordsOf = ({ access }: RepositoryUse): string[] =>
  [access.OtherPassword, access.WorkerKey].flatMap((one) => (one?.length ? Buffer.from(one).toString('base64') : []));

/** Frames have a limited size. */
async function writeInParts(
  source: Buffer[] | AsyncIterable<Buffer>,
  write: Parameters<DumpSource>[0],
): Promise<string> {
  for await (const data of source)
    for (let at = 0; at < data.length; at += 2 ** 20) await write(data.subarray(at, at + 2 ** 20));
  return '';
}

/** The engine has no code of its own for that. */
function ignoreMissingFolder(error: unknown): undefined {
  if (codeOf(error) === 'invalid-argument' && messageOf(error).includes('bind source path does not exist')) return;
  throw error;
}
