import type {
  PassProgress,
  Transfer,
  TransferRequest,
} from '../../../../src/features/volume-data/machine/volume-machine.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { Host } from './host.js';
import type { MachineSteps } from './machine-steps.js';
import type { OpenTransfer, StoredCopy, VolumeDisk } from './volume-disk.js';

export const volume_bytes = 100e6;
/** Until a transfer gives up on a peer that it does not hear. */
const silence_ms = 5_000;

/** A transfer of the simulated machine. What a pass reads of a volume that is written to meanwhile is torn. */
export class SimulatedTransfer implements Transfer {
  private readonly disk: VolumeDisk;
  private readonly peer: Host | undefined;
  /** The daemon that the peer had at the beginning. */
  private readonly receiver: VolumeDisk['receiver'];
  private readonly entry: OpenTransfer;
  private journal: StoredCopy['contents'] = new Map();
  private passes = 0;
  private isEnded = false;
  private isBusy = false;
  private hasThrown = false;

  constructor(
    private readonly steps: MachineSteps,
    private readonly request: TransferRequest,
    private readonly isAborted: () => boolean,
  ) {
    this.disk = steps.host.volumes;
    this.peer = steps.ground.hosts.find(({ nodeID }) => nodeID === request.peer.nodeID);
    this.receiver = this.peer?.volumes.receiver;
    const isOpen = () => !this.isEnded && steps.alive() && this.receiver?.alive() === true;
    this.entry = { ...request, isOpen, end: () => (this.isEnded = true) };
  }

  async open(): Promise<this> {
    const { steps, request, peer } = this;
    await steps.inEngine(() => {});
    for (let waited_ms = 0; waited_ms < silence_ms && !this.isAborted() && !this.isPermitted(); waited_ms += 200)
      await steps.take(() => {}, 160); // the peer may get its orders later
    await this.exchange(steps.ground.world.between(10, 200), () => {
      const known = peer!.volumes.copies.get(request.copyID);
      if (known?.isComplete || known?.installed)
        throw new ShoalError('failed-precondition', `the copy ${request.copyID} was committed`);
      peer!.volumes.endTransfers(request.copyID);
      peer!.volumes.keep(request.copyID, { contents: new Map(), isComplete: false }, request.volumes);
      peer!.volumes.incoming.add(this.entry);
      this.disk.outgoing.add(this.entry);
      this.disk.onMoment('opened');
    });
    return this;
  }

  pass({ onProgress }: Parameters<Transfer['pass']>[0]): Promise<PassProgress> {
    const { disk, request } = this;
    const { world } = this.steps.ground;
    return this.alone(async () => {
      const total_bytes = volume_bytes * request.volumes.length;
      const isFirst = this.passes++ === 0;
      const time_ms = isFirst ? world.between(100, 600) : world.between(20, 150);
      const sent_bytes = isFirst ? total_bytes : total_bytes / 100;
      const read = new Map(request.volumes.map((name) => [name, disk.read(name)]));
      await this.exchange(time_ms, () => {
        this.requireRoom();
        for (const name of request.volumes) disk.onChance(name);
        disk.onMoment('reading');
      });
      onProgress?.({ done_bytes: total_bytes / 2, total_bytes, sent_bytes: sent_bytes / 2 });
      await this.exchange(time_ms, () => {
        this.requireRoom();
        for (const [name, content] of read) {
          const { database, writes } = content ?? disk.read(name) ?? { database: '', writes: 0 };
          if (disk.read(name) !== content) read.set(name, { database, writes, isTorn: true });
        }
        this.journal = read;
      });
      return { done_bytes: total_bytes, total_bytes, sent_bytes };
    });
  }

  commit(): Promise<void> {
    const { world } = this.steps.ground;
    return this.alone(async () => {
      await this.exchange(world.between(5, 100), () => {
        this.peer!.volumes.commit(this.request.copyID, this.journal);
        this.disk.onMoment('committed');
      });
      await this.exchange(world.between(1, 20), () => {});
    });
  }

  async close(): Promise<void> {
    this.isEnded = true;
    this.disk.outgoing.delete(this.entry);
    this.peer?.volumes.incoming.delete(this.entry);
  }

  private async alone<T>(call: () => Promise<T>): Promise<T> {
    if (this.isBusy || this.hasThrown)
      this.steps.ground.failed(
        new Error(`a transfer is called ${this.isBusy ? 'twice at once' : 'after it has thrown'}`),
      );
    this.isBusy = true;
    try {
      return await call();
    } catch (error) {
      this.hasThrown = true;
      throw error;
    } finally {
      this.isBusy = false;
    }
  }

  /** After some time `effect` happens at the peer, unless the transfer has broken. */
  private async exchange(time_ms: number, effect: () => void): Promise<void> {
    const { steps, request, peer } = this;
    const { links, world } = steps.ground;
    const { name } = steps.host;
    const isHeard = () => peer !== undefined && links.passes(name, peer.name) && links.passes(peer.name, name);
    await steps.take(() => {}, time_ms);
    if (peer !== undefined && !isHeard()) await steps.take(() => {}, world.between(100, silence_ms));
    if (this.isAborted() || this.isEnded) throw new ShoalError('unavailable', 'the transfer was ended');
    if (!isHeard() || !this.receiver?.alive())
      throw new ShoalError('unavailable', `the connection to ${request.peer.name} is lost`);
    if (!this.isPermitted()) throw new ShoalError('forbidden', `${request.peer.name} does not expect this transfer`);
    const missing = request.volumes.find((volume) => !this.disk.has(volume));
    if (missing !== undefined) throw new ShoalError('not-found', `there is no volume ${missing}`);
    effect();
  }

  private isPermitted(): boolean {
    const { request } = this;
    const { host } = this.steps;
    const permits = this.receiver?.permits ?? [];
    return (
      this.peer === host ||
      permits.some(
        (one) => one.workID === request.workID && one.copyID === request.copyID && one.fromNodeID === host.nodeID,
      )
    );
  }

  private requireRoom(): void {
    if (this.peer!.volumes.isFull)
      throw new ShoalError('failed-precondition', `${this.peer!.name} has too little room`);
  }
}
