import { setImmediate } from 'node:timers/promises';
import { createSpareImageController } from '../../../src/features/spare-images/controller.js';
import type { Controller } from '../../../src/manager/controllers/controller.js';
import type { SpareNodes } from '../../../src/manager/images/image-offers.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../src/model/errors.js';
import { buildLabels } from '../../../src/model/feature-level.js';
import { seededRandom } from '../../../src/model/random.js';
import { sha256Hex } from '../../../src/model/sha256.js';
import type { NodeInit, OfferImageResponseInit, OperationInit, TaskSpecInit } from '../../../src/model/types.js';
import { MemoryBackend } from '../memory-backend.js';

/** What `shoal deploy` names a build. */
export const build = (version: number | string): string => `app:latest@sha256:${sha256Hex(String(version))}`;

class Machine {
  /** By reference, how the engine's images differ from a build. */
  readonly engine = new Map<string, OfferImageResponseInit>();
  readonly spares = new Set<string>();
  isFull = false;
  isSilent = false;
}

/** The leader's controller over a store in memory, and a model of what the nodes have. Each node's ID is its hostname. */
export class SpareCluster implements SpareNodes {
  readonly machines = new Map<string, Machine>();
  searches = 0;
  #now_ms = Date.parse('2026-01-01T00:00:00Z');
  #controller!: Controller;
  #wake_ms: number | undefined;

  constructor(readonly backend = new MemoryBackend().initCluster()) {
    this.electLeader();
    backend.proposer.store.watch(({ changes }) => {
      for (const change of changes) if (this.#controller.concerns(change, this.view)) this.#wake_ms = 0;
    });
  }

  get view() {
    return this.backend.view;
  }

  machine(name: string): Machine {
    return this.machines.getOrInsertComputed(name, () => new Machine());
  }

  /** The nodes that have a spare of the image. */
  keepersOf(image: string): string[] {
    return [...this.machines].flatMap(([name, { spares }]) => (spares.has(image) ? name : [])).sort();
  }

  addNode(name: string, fields: NodeInit = {}, level?: number): void {
    const Platform = { OS: 'linux', Architecture: 'x86_64' };
    const Description = { Hostname: name, Platform, Engine: { Labels: buildLabels(level) }, ...fields.Description };
    this.backend.addNode({ Spec: { Role: 'worker', Availability: 'active' }, ...fields, ID: name, Description }, name);
  }

  setState(ID: string, State: 'ready' | 'down'): void {
    this.commit({ Action: 'observe', ID, Node: { ID, Status: { State } } });
  }

  setAvailability(ID: string, Availability: 'active' | 'drain'): void {
    const node = this.view.get('Node', ID)!;
    this.commit({ Action: 'update', ID, Node: { ...node, Spec: { ...node.Spec, Availability } } });
  }

  /** Builds the image on the node, and makes it the next version of the service web. */
  release(Image: string, builder: string, fields: TaskSpecInit = {}, offer: OfferImageResponseInit = {}): void {
    this.machine(builder).engine.set(Image, offer);
    const before = this.view.get('Service', 'web');
    const Spec = { Name: 'web', TaskTemplate: { ContainerSpec: { Image }, ...fields } };
    const Service = { ...before, ID: 'web', Spec, PreviousSpec: before?.Spec ?? null };
    this.commit({ Action: before ? 'update' : 'create', ID: 'web', Service });
  }

  commit(...Operations: OperationInit[]): void {
    this.backend.commit({ Operations, Time: new Date(this.#now_ms).toISOString() });
  }

  /** The new one remembers nothing. */
  electLeader(): void {
    this.#controller = createSpareImageController({ raftStatus: () => undefined, spareNodes: this })!;
    this.#wake_ms = 0;
  }

  /** Plans only when the controller has asked for it, as the leader does. */
  async pass(time_ms: number): Promise<void> {
    const end_ms = this.#now_ms + time_ms;
    while (this.#wake_ms !== undefined && this.#wake_ms <= end_ms) {
      this.#now_ms = Math.max(this.#now_ms + 1, this.#wake_ms);
      const { transactions, wakeAt } = this.#controller.plan(this.view, this.#now_ms, seededRandom(1));
      this.#wake_ms = wakeAt;
      for (const transaction of transactions) this.backend.commit(transaction);
      await setImmediate();
    }
    this.#now_ms = Math.max(this.#now_ms, end_ms);
  }

  async search(image: string): ReturnType<SpareNodes['search']> {
    this.searches++;
    const ready = [...this.view.list('Node')].filter(({ Status }) => Status?.State === 'ready');
    const silent = ready.filter(({ ID }) => this.machine(ID).isSilent).map(({ ID }) => ID);
    const holders = ready.flatMap((node) => {
      const { engine, spares, isSilent } = this.machine(node.ID);
      const offer = engine.get(image) ?? (spares.has(image) && { IsCopy: true });
      if (isSilent || !offer) return [];
      return { node, offer: complete('OfferImageResponse', { ImageID: image, IsLocal: true, ...offer }) };
    });
    return { holders, silent };
  }

  saveSpare: SpareNodes['saveSpare'] = async ({ ID }, { Image }) => {
    const { spares, isFull, isSilent } = this.machine(ID);
    if (isSilent) throw new ShoalError('unavailable', 'no connection');
    if (spares.has(Image)) return;
    if (isFull) throw new ShoalError('failed-precondition', 'not enough disk space');
    if (!this.view.get('SpareImage', Image)?.Spares.some(({ NodeID }) => NodeID === ID))
      throw new ShoalError('forbidden', 'the node may not read the image');
    if ((await this.search(Image)).holders.length === 0)
      throw new ShoalError('not-found', 'no available node has the image');
    spares.add(Image);
  };
}
