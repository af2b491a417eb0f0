import { dirname, join } from 'node:path';
import type { Clock } from '../../../model/async/clock.js';
import { startDeadline } from '../../../model/async/stall-tolerant-clock.js';
import { ShoalError } from '../../../model/errors.js';
import type { VolumeDescription } from '../../../model/types.js';
import { copyVolumeName } from '../../../model/volume/copies.js';
import type { CopierContainers } from './copier-containers.js';
import { type CopyVolumes, copyVolumeNames, type EngineVolume, requirePlainVolume } from './copy-volumes.js';
import type { Swap, SwapAnswer, SwapRequest } from './swap-folders.js';

/** It flushes a few folders, perhaps on a disk that has much else to write. */
const swapTimeout_ms = 300_000;

/** The calls of VolumeMachine that change which data has a volume's name. The caller makes one at a time for a copy. */
export class VolumeSwaps {
  constructor(
    private readonly volumes: CopyVolumes,
    private readonly containers: CopierContainers,
    private readonly clock: Clock,
  ) {}

  async create(wanted: readonly VolumeDescription[]): Promise<void> {
    const existing = await this.volumes.findAll(wanted.map(({ Name }) => Name));
    if (existing.length > 0) {
      const look = existing.map(({ Name }) => Name);
      const { empty } = accepted(await this.#run(`look-${look[0]}`, existing, { look }));
      const full = look.find((name) => !empty.includes(name));
      if (full !== undefined) throw new ShoalError('name-conflict', `the volume ${full} has data on this node already`);
    }
    await Promise.all(wanted.map((volume) => this.volumes.create(volume)));
  }

  async install(copyID: string, wanted: readonly VolumeDescription[], formerID: string): Promise<{ hadData: boolean }> {
    const names = wanted.map(({ Name }) => Name);
    const [copy, existing, obstacle] = await Promise.all([
      this.volumes.findAll(copyVolumeNames(copyID, names)),
      this.volumes.findAll(names),
      this.#obstacle(names),
    ]);
    if (copy.length <= names.length)
      throw new ShoalError('not-found', `the copy of ${names.join(', ')} is missing on this node`);
    for (const volume of [...wanted, ...existing]) requirePlainVolume(volume);
    const absent = wanted.filter(({ Name }) => !existing.some((volume) => volume.Name === Name));
    const [former, created] = await Promise.all([
      this.volumes.createCopy(formerID, names),
      Promise.all(absent.map((volume) => this.volumes.create(volume))),
    ]);
    const aside = asideOf(formerID, names);
    const moves = names.flatMap((name) => [
      { from: name, to: copyVolumeName(formerID, name) },
      { from: copyVolumeName(copyID, name), to: name },
    ]);
    const swap: Swap = { kind: 'install', state: copyVolumeName(copyID), moves, aside, obstacle };
    const involved = [...copy, ...existing, ...former, ...created];
    const answer = await this.#run(`swap-${copyID}`, involved, { swap, look: [...aside.volumes, ...names] });
    if ('refusal' in answer)
      await this.#removeEmpty(
        answer.empty,
        absent.map(({ Name }) => Name),
      );
    if (aside.volumes.every((name) => answer.empty.includes(name)))
      await this.volumes.removeUnused([aside.state, ...aside.volumes]);
    return { hadData: accepted(answer).hadData };
  }

  async setAside(copyID: string, names: readonly string[]): Promise<{ hadData: boolean }> {
    const aside = asideOf(copyID, names);
    const [existing, state, obstacle] = await Promise.all([
      this.volumes.findAll(names),
      this.volumes.find(aside.state),
      this.#obstacle(names),
    ]);
    if (existing.length === 0 && state === undefined) return { hadData: false };
    for (const volume of existing) requirePlainVolume(volume);
    const copy = await this.volumes.createCopy(copyID, names);
    const moves = existing.map(({ Name }) => ({ from: Name, to: copyVolumeName(copyID, Name) }));
    const swap: Swap = { kind: 'set-aside', state: aside.state, moves, aside, obstacle };
    const answer = await this.#run(`swap-${copyID}`, [...copy, ...existing], {
      swap,
      look: [...aside.volumes, ...names],
    });
    const isUnneeded = 'refusal' in answer ? state === undefined : !answer.hadData;
    if (isUnneeded && aside.volumes.every((name) => answer.empty.includes(name)))
      await this.volumes.removeUnused([aside.state, ...aside.volumes]);
    const { hadData, empty } = accepted(answer);
    // When the call is repeated, a name may have new data.
    const emptied = names.filter((name) => empty.includes(name));
    if (emptied.length > 0) {
      await Promise.all([this.containers.removeAll(emptied), this.volumes.removeStoppedTasks(emptied)]);
      await this.volumes.removeUnused(emptied);
    }
    return { hadData };
  }

  #removeEmpty(empty: readonly string[], names: readonly string[]): Promise<void> {
    return this.volumes.removeUnused(names.filter((name) => empty.includes(name)));
  }

  async #obstacle(names: readonly string[]): Promise<string | undefined> {
    const user = (await this.volumes.users(names)).find(({ isRunning }) => isRunning);
    return user && `the running container ${user.name} mounts ${names.join(' or ')} on this node; stop it first`;
  }

  async #run(name: string, involved: readonly EngineVolume[], request: SwapRequest): Promise<SwapAnswer> {
    const { channel, stop } = await this.containers.start({
      name,
      program: 'volume-swap',
      args: ['/volumes'],
      capabilities: ['CHOWN', 'DAC_OVERRIDE'],
      mounts: [{ Type: 'bind', Source: folderOfVolumes(involved), Target: '/volumes' }],
      actsAsHost: true,
    });
    const silence = `the folders of the volumes were not renamed within ${swapTimeout_ms / 1000} s`;
    const cancel = startDeadline(this.clock, swapTimeout_ms, () =>
      channel.destroy(new ShoalError('unavailable', silence)),
    );
    try {
      channel.write(`${JSON.stringify(request)}\n`);
      let text = '';
      for await (const part of channel.setEncoding('utf8')) {
        text += part;
        if (text.endsWith('\n')) return JSON.parse(text);
      }
      throw new ShoalError('unavailable', 'the container that renames the folders of volumes was stopped');
    } catch (error) {
      await stop();
      throw error;
    } finally {
      cancel();
    }
  }
}

function asideOf(copyID: string, names: readonly string[]): Swap['aside'] {
  return { state: copyVolumeName(copyID), volumes: names.map((name) => copyVolumeName(copyID, name)) };
}

function accepted(answer: SwapAnswer): Exclude<SwapAnswer, { refusal: string }> {
  if ('refusal' in answer) throw new ShoalError('failed-precondition', answer.refusal);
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
