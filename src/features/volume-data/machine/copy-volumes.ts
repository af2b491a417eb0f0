import { basename, dirname } from 'node:path';
import type Docker from 'dockerode';
import { codeOf, ShoalError } from '../../../model/errors.js';
import type { VolumeAlias, VolumeDescription } from '../../../model/types.js';
import { isInStackDirectory } from '../../../model/volume/aliases.js';
import {
  copierLabel,
  copierNamePrefix,
  copyLabel,
  copyVolumeName,
  copyVolumeNames,
} from '../../../model/volume/copies.js';
import { boundDirectoryOf, isPathWithin } from '../../../model/volume/directories.js';
import { recordBeside } from '../../../model/volume/upload-format.js';
import { labelNames } from '../../../worker/container/labels.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import { ignoreStatuses } from '../../../worker/engine/engine-requests.js';
import type { VolumeProtection } from '../protection/volume-protection.js';
import type { VolumeUser } from './volume-machine.js';
import type { PathSelection } from './volume-paths.js';
import { withExcluded } from './volume-paths.js';

/** The engine deletes all files before it answers. */
const removalTimeout_ms = 1_800_000;

export type EngineVolume = Pick<Docker.VolumeInspectInfo, 'Name' | 'Driver' | 'Options' | 'Mountpoint'>;
type VolumeList = { Volumes: EngineVolume[] | null };
type ContainerMount = Docker.ContainerInfo['Mounts'][number];
type NewVolume = Pick<VolumeDescription, 'Name' | 'Driver' | 'Options' | 'Labels'>;

export interface HostDirectory {
  /** Of its volume. */
  name: string;
  path: string;
  /** The backup repositories inside it, relative to it. */
  excluded: readonly string[];
  /** If `path` is a single file: its name, and that of its install record. Copies are directories with these. */
  included?: readonly string[] | undefined;
  isInStackDirectory: boolean;
}

/** The directory that helper programs mount. */
export const mountSourceOf = ({ path, included }: HostDirectory): string => (included ? dirname(path) : path);

export type NodeAlias = VolumeAlias & { repositories?: readonly string[] };

/** Throws unless the volume's data is in the engine's own folder. */
export function requirePlainVolume({ Name, Driver, Options }: Omit<EngineVolume, 'Mountpoint'>): void {
  if ((Driver || 'local') === 'local' && Object.keys(Options ?? {}).length === 0) return;
  throw new ShoalError(
    'failed-precondition',
    `the volume ${Name} has a driver or options on this node; only local volumes without options can move`,
  );
}

/** The engine's volumes, and those that make up copies. */
export class CopyVolumes {
  constructor(
    private readonly engine: EngineAccess,
    private readonly protection?: VolumeProtection,
    private readonly aliases: ReadonlyMap<string, NodeAlias> = new Map(),
  ) {}

  engineName(name: string): string {
    return this.aliases.get(name)?.Volume || name;
  }

  /** Of those that are no directories. */
  engineNames(names: readonly string[]): string[] {
    return names.filter((name) => !this.aliases.get(name)?.Directory).map((name) => this.engineName(name));
  }

  directories(names: readonly string[]): HostDirectory[] {
    return names.flatMap((name) => {
      const alias = this.aliases.get(name);
      if (!alias?.Directory) return [];
      const { Directory: path, repositories = [] } = alias;
      // A labelled directory may be listed for the very purpose of copying the repositories in it.
      const excluded = (alias.ProjectPath ? repositories : [])
        .filter((one) => one.startsWith(`${path}/`))
        .map((one) => one.slice(path.length + 1));
      const included = alias.IsFile ? [basename(path), basename(recordBeside(path))] : undefined;
      return { name, path, excluded, included, isInStackDirectory: isInStackDirectory(alias) };
    });
  }

  /** The mount of the volume's own data, for a helper. */
  mountOf(name: string, Target: string) {
    const [directory] = this.directories([name]);
    return directory
      ? { Type: 'bind', Source: mountSourceOf(directory), Target }
      : volumeMount(this.engineName(name), Target);
  }

  /** What helpers may touch of that mount. `excluded`: as in BackupOrder. */
  selectionOf(name: string, excluded: readonly string[] = []): PathSelection {
    return withExcluded(this.directories([name])[0] ?? { excluded: [] }, name, excluded);
  }

  find(name: string): Promise<EngineVolume | undefined> {
    return this.engine.request<EngineVolume>('a volume', 'GET', pathOf(name)).catch(ignoreStatuses(404));
  }

  /** Those of them that exist. */
  async findAll(names: readonly string[]): Promise<EngineVolume[]> {
    return (await Promise.all(names.map((name) => this.find(name)))).filter((volume) => volume !== undefined);
  }

  /** One that exists stays as it is. If it is to be protected, it is so before it gets data. */
  async create(volume: NewVolume): Promise<EngineVolume> {
    const created = await this.#create(volume);
    await this.protection?.recordCreation(volume.Name);
    return created;
  }

  #create({ Name, Driver, Options, Labels }: NewVolume): Promise<EngineVolume> {
    const body = { Name, Driver, DriverOpts: Options, Labels };
    return this.engine.request('a creation of a volume', 'POST', '/volumes/create', { body });
  }

  /** Without the labels of the originals, by which a stack would take them for its own. The state is created last, and returned first. */
  async createCopy(copyID: string, volumes: readonly string[]): Promise<EngineVolume[]> {
    const kind = { Driver: 'local', Options: {}, Labels: { [copyLabel]: copyID } };
    const data = await Promise.all(
      volumes.map((name) => this.#create({ Name: copyVolumeName(copyID, name), ...kind })),
    );
    return [await this.create({ Name: copyVolumeName(copyID), ...kind }), ...data];
  }

  /** Throws if a copy has lost a volume: created again, that would be empty in a copy that passes for complete. */
  async requireNoLoss(copyID: string, volumes: readonly string[]): Promise<void> {
    const found = await this.findAll(copyVolumeNames(copyID, volumes));
    if (found[0]?.Name === copyVolumeName(copyID) && found.length <= volumes.length)
      throw new ShoalError('failed-precondition', `a volume of the copy of ${volumes.join(', ')} has been removed`);
  }

  /** The volumes that are left of a copy, that of its state first. */
  async namesOfCopy(copyID: string): Promise<string[]> {
    const query = { filters: JSON.stringify({ label: [`${copyLabel}=${copyID}`] }) };
    const { Volumes } = await this.engine.request<VolumeList>('a list of volumes', 'GET', '/volumes', { query });
    const names = (Volumes ?? []).map(({ Name }) => Name);
    return names.filter((name) => name.startsWith(copyVolumeName(copyID))).sort();
  }

  async remove(name: string): Promise<void> {
    const remove = () =>
      this.engine
        .request('a removal of a volume', 'DELETE', pathOf(name), { timeout_ms: removalTimeout_ms })
        .catch(ignoreStatuses(404));
    await remove().catch((error) => {
      if (this.protection === undefined || codeOf(error) !== 'name-conflict') throw error;
      return this.protection.whileReleased(name, remove);
    });
  }

  /** Leaves those that a container mounts. */
  async removeUnused(names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => this.remove(name).catch(ignoreStatuses(409))));
  }

  async users(
    volumes: readonly string[],
    { mustWrite = false } = {},
  ): Promise<(VolumeUser & { id: string; isPaused: boolean })[]> {
    if (volumes.length === 0) return [];
    return (await this.#containersWith(volumes, mustWrite))
      .filter((container) => !isCopier(container))
      .map(({ Id, Names, Labels, State }) => ({
        id: Id,
        name: Names?.[0]?.slice(1) ?? Id,
        isTask: Labels?.[labelNames.taskID] !== undefined,
        isRunning: ['running', 'paused', 'restarting'].includes(State),
        isPaused: State === 'paused',
      }));
  }

  /** Those that mount one of the volumes, or may write inside one of the directories. */
  async #containersWith(names: readonly string[], mustWrite: boolean): Promise<Docker.ContainerInfo[]> {
    const [volume, directories] = [this.engineNames(names), this.directories(names)];
    const query = { all: true, filters: JSON.stringify(directories.length === 0 ? { volume } : {}) };
    const found = await this.engine.request<Docker.ContainerInfo[]>('a list', 'GET', '/containers/json', { query });
    const isOfVolume = ({ Name = '', RW }: ContainerMount) => volume.includes(Name) && (RW || !mustWrite);
    if (directories.length === 0) return mustWrite ? found.filter(({ Mounts }) => Mounts?.some(isOfVolume)) : found;
    const { Volumes } = await this.engine.request<VolumeList>('a list of volumes', 'GET', '/volumes');
    const bound = new Map(Volumes?.map((one) => [one.Name, boundDirectoryOf({ ...one, Options: one.Options ?? {} })]));
    const isOfDirectory = ({ Name = '', Source, RW }: ContainerMount) =>
      RW && directories.some(({ path }) => isPathWithin(bound.get(Name) ?? Source, path));
    return found.filter(({ Mounts }) => Mounts?.some((mount) => isOfVolume(mount) || isOfDirectory(mount)));
  }

  /** Their anonymous volumes stay: one that has not moved may have the only copy of some data. */
  async removeStoppedTasks(volumes: readonly string[]): Promise<void> {
    for (const { id, isTask, isRunning } of await this.users(volumes)) {
      if (!isTask || isRunning) continue;
      await this.engine.request('a removal', 'DELETE', `/containers/${id}`).catch(ignoreStatuses(404, 409));
    }
  }
}

/** The label alone could come from an image. */
export function isCopier({ Labels, Names }: Docker.ContainerInfo): boolean {
  const isLabelled = Labels?.[copierLabel] !== undefined && Labels[labelNames.taskID] === undefined;
  return isLabelled && Boolean(Names?.[0]?.startsWith(`/${copierNamePrefix}`));
}

function pathOf(name: string): string {
  return `/volumes/${encodeURIComponent(name)}`;
}

export function volumeMount(Source: string, Target: string) {
  return { Type: 'volume', Source, Target, VolumeOptions: { NoCopy: true } };
}
