import { dirname, join } from 'node:path';
import type { Clock } from '../../../model/async/clock.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { VolumeDescription } from '../../../model/types.js';
import { copyVolumeName, copyVolumeNames } from '../../../model/volume/copies.js';
import type { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import { type FileSaver, removeSavedTasks } from '../container-files/file-saver.js';
import {
  type CopyVolumes,
  type EngineVolume,
  type HostDirectory,
  mountSourceOf,
  requirePlainVolume,
} from './copy-volumes.js';
import type { HostDirectories } from './host-directories.js';
import type { HostWrites } from './host-writers.js';
import { SwapContainer, undecided } from './swap-container.js';
import type { Swap, SwapAnswer, SwapRequest } from './swap-folders.js';

/** The calls of VolumeMachine that change which data has a volume's name. The caller makes one at a time for a copy. */
export class VolumeSwaps {
  /** By the id of a copy. */
  readonly #prepared = new Map<string, SwapContainer>();

  constructor(
    private readonly volumes: CopyVolumes,
    private readonly containers: ProgramContainers,
    private readonly clock: Clock,
    private readonly directories: HostDirectories,
    private readonly files?: FileSaver,
  ) {}

  async create(all: readonly VolumeDescription[]): Promise<void> {
    for (const directory of this.volumes.directories(all.map(({ Name }) => Name)))
      await this.directories.create(directory);
    const wanted = all.filter(({ Alias }) => !Alias?.Directory);
    const existing = await this.volumes.findAll(wanted.map(({ Name }) => Name));
    if (existing.length > 0) {
      const look = existing.map(({ Name }) => Name);
      const { empty } = accepted(await this.#run(`look-${look[0]}`, existing, { look }));
      const full = look.find((name) => !empty.includes(name));
      if (full !== undefined) throw new ShoalError('name-conflict', `the volume ${full} has data on this node already`);
    }
    await Promise.all(wanted.map((volume) => this.volumes.create(volume)));
  }

  /** A service waits during an `install`: what that needs is started now. `state`: the volume that has the copy's state. */
  prepareInstall(copyID: string, state: EngineVolume): void {
    if (this.#prepared.has(copyID)) return;
    const container = this.#container(`swap-${copyID}`, [state]);
    this.#prepared.set(copyID, container);
    container.startEarly();
  }

  /** Ends what was prepared for a copy, or for all. */
  unprepare(copyID?: string): void {
    for (const [id, container] of this.#prepared) {
      if (copyID !== undefined && id !== copyID) continue;
      container.close();
      this.#prepared.delete(id);
    }
  }

  /** `applyJournal`: completes a commit that was interrupted. */
  async install(
    copyID: string,
    all: readonly VolumeDescription[],
    formerID: string,
    applyJournal: () => Promise<void>,
  ): Promise<{ hadData: boolean }> {
    const names = all.map(({ Name }) => Name);
    const [wanted, directories] = [all.filter(({ Alias }) => !Alias?.Directory), this.volumes.directories(names)];
    const [copy, existing] = await Promise.all([
      this.volumes.findAll(copyVolumeNames(copyID, names)),
      this.volumes.findAll(wanted.flatMap(({ Name, Alias }) => (Alias ? [Name, Alias.Volume] : Name))),
    ]);
    if (copy.length <= names.length)
      throw new ShoalError('not-found', `the copy of ${names.join(', ')} is missing on this node`);
    for (const volume of [...wanted, ...existing]) requirePlainVolume(volume);
    const absent = wanted.filter(({ Name }) => !existing.some((volume) => volume.Name === Name));
    const created = await Promise.all(absent.map((volume) => this.volumes.create(volume)));
    const aside = asideOf(formerID, names);
    const moves = wanted.flatMap(({ Name: name, Alias }) => [
      { from: existing.find(({ Name }) => Name === Alias?.Volume)?.Name ?? name, to: copyVolumeName(formerID, name) },
      { from: copyVolumeName(copyID, name), to: name },
    ]);
    const fresh = this.#container(`swap-${copyID}`, [...copy, ...existing, ...created]);
    const container = this.#prepared.get(copyID) ?? fresh;
    this.#prepared.delete(copyID);
    const ask = async (lacksAside: boolean, progress: Swap['directories'] = 'untouched') => {
      const obstacle = await this.#obstacle(names);
      const swap: Swap = { kind: 'install', state: copyVolumeName(copyID), moves, aside, lacksAside, obstacle };
      if (directories.length > 0) swap.directories = progress;
      return container.ask({ swap, look: [...aside.volumes, ...names] });
    };
    // A task could start on an empty volume that a failure leaves.
    const stillEmpty = ({ empty }: SwapAnswer) => absent.map(({ Name }) => Name).filter((name) => empty.includes(name));
    let answer: SwapAnswer;
    try {
      answer = await ask(true);
      if ('needs' in answer && answer.needs === 'journal') {
        const unfilled = stillEmpty(answer);
        await applyJournal().catch((error) => this.volumes.removeUnused(unfilled).then(() => Promise.reject(error)));
        answer = await ask(true);
      }
      if ('needs' in answer && answer.needs === 'aside')
        answer = await this.volumes.createCopy(formerID, names).then(() => ask(false));
      if ('needs' in answer && answer.needs === 'save') {
        const { empty } = answer;
        answer = await this.#saveBeforeInstall(directories, names, copyID, formerID).then(
          () => ask(false, 'saved'),
          (error) => ({ refusal: messageOf(error), empty }),
        );
        if ('refusal' in answer && !answer.isHalfDone) await this.#removeSaved(aside);
      }
      if ('needs' in answer && answer.needs === 'fill') {
        for (const directory of directories) await this.directories.fill(directory, copyID).catch(undecided);
        answer = await ask(false, 'filled');
      }
    } finally {
      container.close();
    }
    const { empty } = requireDecided(answer);
    const unused = 'refusal' in answer ? stillEmpty(answer) : [];
    if (aside.volumes.every((name) => empty.includes(name))) unused.push(aside.state, ...aside.volumes);
    await this.volumes.removeUnused(unused);
    return { hadData: accepted(answer).hadData };
  }

  async #saveBeforeInstall(
    directories: HostDirectory[],
    names: string[],
    copyID: string,
    formerID: string,
  ): Promise<void> {
    await this.volumes.createCopy(formerID, names);
    const saved = new Map<HostDirectory, HostWrites>();
    for (const directory of directories) {
      const state = await this.directories.requireReplaceable(directory);
      requireNoWriter(directory, state);
      saved.set(directory, state);
      if (!(directory.included && state.isEmpty)) await this.directories.save(directory, formerID);
    }
    // The saved contents may have taken the free space.
    for (const [directory, before] of saved)
      requireNoWriter(directory, await this.directories.requireReplaceable(directory, copyID), before);
  }

  /** After a refusal the copy has nothing but duplicates of directories. */
  async #removeSaved({ state, volumes }: Swap['aside']): Promise<void> {
    await this.containers.removeAll(volumes);
    await this.volumes.removeUnused([state, ...volumes]);
  }

  async setAside(copyID: string, names: readonly string[]): Promise<{ hadData: boolean }> {
    const aside = asideOf(copyID, names);
    const [engineNames, directories] = [this.volumes.engineNames(names), this.volumes.directories(names)];
    const stableNames = new Map(names.map((name) => [this.volumes.engineName(name), name]));
    const [found, state, obstacle] = await Promise.all([
      this.volumes.findAll(engineNames),
      this.volumes.find(aside.state),
      this.#obstacle(names),
    ]);
    // A local volume with a device only mounts files that are elsewhere, and the engine leaves those when it removes it.
    const mounting = found.filter(({ Driver, Options }) => Driver === 'local' && Boolean(Options?.device));
    for (const { Name } of mounting)
      await removeSavedTasks(this.volumes, this.files, [Name]).then(() => this.volumes.remove(Name));
    const existing = found.filter((volume) => !mounting.includes(volume));
    if (existing.length + directories.length === 0 && state === undefined) return { hadData: false };
    for (const volume of existing) requirePlainVolume(volume);
    const copy = await this.volumes.createCopy(copyID, names);
    const moves = existing.map(({ Name }) => ({ from: Name, to: copyVolumeName(copyID, stableNames.get(Name)) }));
    const swap: Swap = { kind: 'set-aside', state: aside.state, moves, aside, obstacle };
    const ask = (directories: Swap['directories']) =>
      this.#run(`swap-${copyID}`, [...copy, ...existing], {
        swap: { ...swap, directories },
        look: [...aside.volumes, ...engineNames],
      });
    let answer = await ask(directories.length > 0 ? 'untouched' : undefined);
    if ('needs' in answer && answer.needs === 'save') {
      const cleared = directories.filter(({ isInStackDirectory }) => isInStackDirectory);
      for (const directory of cleared) requireNoWriter(directory, await this.directories.inspect(directory));
      for (const directory of directories) await this.directories.save(directory, copyID);
      swap.obstacle = await this.#obstacle(names); // the copying may have taken hours
      answer = await ask('saved');
      // Never in a repeated call: by then a directory may be in use again.
      if ('hadData' in answer) for (const directory of cleared) await this.directories.clear(directory, copyID);
    }
    const isUnneeded = 'refusal' in answer ? state === undefined : !accepted(answer).hadData;
    if (isUnneeded && aside.volumes.every((name) => answer.empty.includes(name)))
      await this.volumes.removeUnused([aside.state, ...aside.volumes]);
    const { hadData, empty } = accepted(answer);
    // When the call is repeated, a name may have new data.
    const emptied = engineNames.filter((name) => empty.includes(name));
    if (emptied.length > 0) {
      await Promise.all([this.containers.removeAll(emptied), removeSavedTasks(this.volumes, this.files, emptied)]);
      await this.volumes.removeUnused(emptied);
    }
    return { hadData };
  }

  async #obstacle(names: readonly string[]): Promise<string | undefined> {
    const user = (await this.volumes.users(names)).find(({ isRunning }) => isRunning);
    return user && `the running container ${user.name} mounts ${names.join(' or ')} on this node; stop it first`;
  }

  #container(name: string, involved: readonly EngineVolume[]): SwapContainer {
    return new SwapContainer(this.containers, this.clock, name, folderOfVolumes(involved));
  }

  async #run(name: string, involved: readonly EngineVolume[], request: SwapRequest): Promise<SwapAnswer> {
    const container = this.#container(name, involved);
    return requireDecided(await container.ask(request).finally(() => container.close()));
  }
}

/** What a process writes to a deleted file, or after the directory was saved, would be in no copy. */
function requireNoWriter(directory: HostDirectory, now: HostWrites, before = now): void {
  if (now.openFile === undefined && now.version === before.version) return;
  const what = now.openFile
    ? `${mountSourceOf(directory)}/${now.openFile} open for writing`
    : `changed ${directory.path} since the tasks stopped`;
  throw new ShoalError('failed-precondition', `a process on the node has ${what}; stop that process first`);
}

function asideOf(copyID: string, names: readonly string[]): Swap['aside'] {
  return { state: copyVolumeName(copyID), volumes: names.map((name) => copyVolumeName(copyID, name)) };
}

/** Only `failed-precondition` and `not-found` tell the caller that nothing has changed. */
function requireDecided(answer: SwapAnswer): SwapAnswer {
  if ('refusal' in answer && answer.isHalfDone) throw new ShoalError('unavailable', answer.refusal);
  return answer;
}

function accepted(answer: SwapAnswer): Extract<SwapAnswer, { hadData: boolean }> {
  if ('refusal' in answer) throw new ShoalError('failed-precondition', answer.refusal);
  if ('needs' in answer) throw new ShoalError('unavailable', 'another program has changed the copy meanwhile');
  return answer;
}

/** The engine's folder that has all of them. */
function folderOfVolumes(volumes: readonly EngineVolume[]): string {
  const folder = dirname(dirname(volumes[0]!.Mountpoint));
  for (const volume of volumes) {
    requirePlainVolume(volume);
    const { Name, Mountpoint } = volume;
    if (Mountpoint === join(folder, Name, '_data')) continue;
    throw new ShoalError('failed-precondition', `the volume ${Name} cannot move: it is not in ${folder}`);
  }
  return folder;
}
