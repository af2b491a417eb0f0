import type { World } from '../../world.js';
import type { Links } from './links.js';

// What grpc-js does to a connection of ours that is silent: a ping after 10 s, the end after 10 s more (security/access/cluster-listener.ts).
const keepalive_ms = 20_000;
/** A sender tries again later and later while nothing gets through. */
const retransmit_ms_max = 800;

/** One direction of a connection: in order and complete, as TCP has it; what is cut waits, and not for ever. */
export class Pipe<Item> {
  private readonly queue: Item[] = [];
  private isMoving = false;
  private isBroken = false;
  /** From when on the next item can leave. */
  private open_ms = 0;
  private stalledSince = Number.NaN;

  constructor(
    private readonly world: World,
    private readonly links: Links,
    private readonly from: string,
    private readonly to: string,
    private readonly deliver: (items: Item[]) => void,
    /** Nothing got through for too long. */
    private readonly broke: () => void,
  ) {}

  get length(): number {
    return this.queue.length;
  }

  /** The connection is new: TCP, TLS and the settings of HTTP/2 take a round trip each. */
  shakeHands(): void {
    this.open_ms = this.world.now_ms + 6 * this.links.distance_ms;
  }

  send(item: Item): void {
    const { world, links } = this;
    if (links.distance_ms === 0 || this.from === this.to) this.enqueue(item);
    else {
      this.open_ms = Math.max(this.open_ms + 0.001, world.now_ms); // keeps the order
      world.after(this.open_ms - world.now_ms + links.distance_ms, () => this.enqueue(item));
    }
  }

  private enqueue(item: Item): void {
    if (this.isBroken) return;
    this.queue.push(item);
    this.move();
  }

  /** What is on its way is lost. */
  clear(): void {
    this.queue.length = 0;
  }

  /** Nothing more comes out of it. */
  close(): void {
    this.isBroken = true;
    this.queue.length = 0;
  }

  private move(): void {
    if (this.isMoving || this.isBroken || this.queue.length === 0) return;
    this.isMoving = true;
    const count = this.queue.length;
    this.world.after(this.links.delay_ms(this.from, this.to), () => this.arrive(count));
  }

  private arrive(count: number): void {
    if (this.isBroken) return;
    if (!this.links.passes(this.from, this.to)) {
      this.stall(count);
      return;
    }
    this.stalledSince = Number.NaN;
    this.isMoving = false;
    this.deliver(this.queue.splice(0, count));
    this.move();
  }

  private stall(count: number): void {
    if (Number.isNaN(this.stalledSince)) {
      const since = this.world.now_ms;
      this.stalledSince = since;
      this.world.after(keepalive_ms, () => {
        if (this.stalledSince === since && !this.isBroken) this.broke();
      });
    }
    this.links.onHeal(() => this.world.after(this.world.random.below(retransmit_ms_max), () => this.arrive(count)));
  }
}
