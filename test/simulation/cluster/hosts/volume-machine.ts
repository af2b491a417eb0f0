import { ShoalError } from '../../../../src/model/errors.js';
import type { VolumeDescription } from '../../../../src/model/types.js';
import type {
  Freeze,
  Transfer,
  TransferPermit,
  TransferRequest,
  VolumeMachine,
  VolumeUser,
} from '../../../../src/worker/volumes/volume-machine.js';
import { taskOf } from './engine.js';
import type { Ground, Host } from './host.js';
import type { StoredCopy, VolumeDisk } from './volume-disk.js';

const volume_bytes = 100e6;
/** Until a transfer gives up on a peer that it does not hear. */
const silence_ms = 5_000;

/** The machine of one start of a daemon. What it has asked of its engine is carried out even if the daemon dies meanwhile; nobody hears of that. */
export class SimulatedVolumeMachine implements VolumeMachine {
  private readonly receiver: NonNullable<VolumeDisk['receiver']>;
  private isClosed = false;

  constructor(
    private readonly ground: Ground,
    private readonly host: Host,
    private readonly alive: () => boolean,
  ) {
    this.receiver = { permits: [], alive: () => alive() && !this.isClosed };
    host.volumes.receiver = this.receiver;
  }

  create(volumes: readonly VolumeDescription[]): Promise<void> {
    const disk = this.host.volumes;
    return this.step(() => {
      const used = volumes.find(({ Name }) => disk.read(Name) !== undefined);
      if (used !== undefined) throw new ShoalError('name-conflict', `the volume ${used.Name} has data`);
      for (const volume of volumes) disk.engine.volumes.create(volume);
    });
  }

  users(volumes: readonly string[]): Promise<VolumeUser[]> {
    return this.step(() =>
      this.host.volumes
        .usersOf(volumes)
        .map((one) => ({ name: one.name, isTask: taskOf(one) !== '', isRunning: one.phase === 'running' })),
    );
  }

  /** Simulated containers go on: a pass reads all volumes at one moment. */
  async freeze(_volumes: readonly string[], limit_ms: number): Promise<Freeze> {
    let hasExpired = false;
    await this.step(() => this.ground.world.after(limit_ms, () => (hasExpired = true)));
    return {
      thaw: () =>
        this.step(() => {
          if (hasExpired) throw new ShoalError('conflict', 'the limit of the pause has passed');
        }),
    };
  }

  accept(permits: readonly TransferPermit[]): void {
    this.receiver.permits = permits;
  }

  async send(request: TransferRequest, signal: AbortSignal): Promise<Transfer> {
    const { world, links, hosts } = this.ground;
    const { host } = this;
    const disk = host.volumes;
    const peer = hosts.find(({ nodeID }) => nodeID === request.peer.nodeID);
    const receiver = peer?.volumes.receiver;
    const copy: StoredCopy = { contents: new Map(), isComplete: false };
    let isClosed = false;
    const isLocal = peer === host;
    const isHeard = () => isLocal || (links.passes(host.name, peer!.name) && links.passes(peer!.name, host.name));
    const isPermitted = ({ workID, copyID, fromNodeID }: TransferPermit) =>
      workID === request.workID && copyID === request.copyID && fromNodeID === host.nodeID;
    /** After some time `effect` happens at the peer, unless the transfer has broken. */
    const exchange = async (time_ms: number, effect: () => void) => {
      await this.step(() => {}, time_ms);
      if (peer !== undefined && !isHeard()) await this.step(() => {}, world.between(100, silence_ms));
      if (signal.aborted || isClosed || this.isClosed) throw new ShoalError('unavailable', 'the transfer was ended');
      if (peer === undefined || !isHeard() || !receiver?.alive())
        throw new ShoalError('unavailable', `the connection to ${request.peer.name} is lost`);
      if (!isLocal && !receiver.permits.some(isPermitted))
        throw new ShoalError('forbidden', `${request.peer.name} does not expect this transfer`);
      const missing = request.volumes.find((name) => !disk.has(name));
      if (missing !== undefined) throw new ShoalError('not-found', `there is no volume ${missing}`);
      effect();
    };
    const requireRoom = () => {
      if (peer!.volumes.isFull) throw new ShoalError('failed-precondition', `${peer!.name} has too little room`);
    };
    for (let waited_ms = 0; waited_ms < silence_ms && !signal.aborted; waited_ms += 200) {
      if (isLocal || receiver?.permits.some(isPermitted)) break;
      await this.step(() => {}, 160); // the peer may get its orders later
    }
    await exchange(world.between(10, 200), () => {
      if (peer!.volumes.copies.get(request.copyID)?.isComplete)
        throw new ShoalError('failed-precondition', `the copy ${request.copyID} was committed`);
      peer!.volumes.copies.set(request.copyID, copy);
    });
    const journal: StoredCopy['contents'] = new Map();
    const total_bytes = volume_bytes * request.volumes.length;
    let passes = 0;
    return {
      pass: async ({ onProgress }) => {
        const time_ms = passes++ === 0 ? world.between(100, 600) : world.between(20, 150);
        const sent_bytes = passes === 1 ? total_bytes : total_bytes / 100;
        await exchange(time_ms, () => {
          requireRoom();
          for (const name of request.volumes) {
            journal.set(name, disk.read(name));
            disk.onRead(name);
          }
        });
        onProgress?.({ done_bytes: total_bytes / 2, total_bytes, sent_bytes: sent_bytes / 2 });
        await exchange(time_ms, requireRoom);
        return { done_bytes: total_bytes, total_bytes, sent_bytes };
      },
      commit: async () => {
        await exchange(world.between(5, 100), () =>
          Object.assign(copy, { contents: new Map(journal), isComplete: true }),
        );
        await exchange(world.between(1, 20), () => {});
      },
      close: async () => {
        isClosed = true;
      },
    };
  }

  install(copyID: string, volumes: readonly VolumeDescription[], formerCopyID: string): Promise<{ hadData: boolean }> {
    const disk = this.host.volumes;
    const names = volumes.map(({ Name }) => Name);
    return this.step(() => {
      const copy = disk.copies.get(copyID);
      if (copy?.answer !== undefined) return copy.answer;
      if (!copy?.isComplete) throw new ShoalError('failed-precondition', `the copy ${copyID} is not complete`);
      this.refuseRunning(names);
      const former = this.copyOf(names);
      if (former.answer!.hadData) disk.copies.set(formerCopyID, former);
      for (const volume of volumes) {
        disk.engine.volumes.create(volume);
        disk.write(volume.Name, copy.contents.get(volume.Name));
      }
      disk.copies.set(copyID, { contents: new Map(), isComplete: false, answer: former.answer });
      return former.answer!;
    });
  }

  setAside(copyID: string, volumes: readonly string[]): Promise<{ hadData: boolean }> {
    const disk = this.host.volumes;
    return this.step(() => {
      const known = disk.copies.get(copyID)?.answer;
      if (known !== undefined) return known;
      this.refuseRunning(volumes);
      const copy = this.copyOf(volumes);
      disk.copies.set(copyID, copy);
      for (const { id } of disk.usersOf(volumes)) disk.engine.removeExternally(id);
      for (const name of volumes) disk.engine.volumes.remove(name);
      return copy.answer!;
    });
  }

  remove(copyID: string): Promise<void> {
    return this.step(() => void this.host.volumes.copies.delete(copyID));
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  private copyOf(names: readonly string[]): StoredCopy {
    const contents = new Map(names.map((name) => [name, this.host.volumes.read(name)]));
    return { contents, isComplete: true, answer: { hadData: [...contents.values()].some(Boolean) } };
  }

  private refuseRunning(names: readonly string[]): void {
    const user = this.host.volumes.usersOf(names).find(({ phase }) => phase === 'running');
    if (user !== undefined) throw new ShoalError('failed-precondition', `the container ${user.name} uses the volume`);
  }

  /** The effect comes before the answer. */
  private step<T>(effect: () => T, time_ms = this.ground.world.between(5, 150)): Promise<T> {
    const { world, links } = this.ground;
    const { host, alive } = this;
    return new Promise((resolve, reject) => {
      if (!alive()) return;
      world.after(time_ms, () => {
        if (!links.isOn(host.name)) return;
        try {
          const result = effect();
          world.after(time_ms / 4, () => alive() && resolve(result));
        } catch (error) {
          if (alive()) reject(error);
        }
      });
    });
  }
}
