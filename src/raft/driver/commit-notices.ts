import type { Clock } from '../../model/async/clock.js';
import type { Message, MessageOf } from '../core/types.js';

const hold_ms = 2;

/**
 * Holds the leader's `commit` messages back for a moment, since the next append tells the commit index too. That saves a third of the messages of
 * a client that writes again and again. A member that waits for a proposal or a read of its own is told at once.
 */
export class CommitNotices {
  /** By member: it waits until it knows that this index is committed. */
  private readonly awaited = new Map<number, number>();
  private readonly held = new Map<number, MessageOf<'commit'>>();
  private cancelTimer: (() => void) | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly transmit: (messages: readonly Message[]) => void,
  ) {}

  /** Call once the core has taken the messages, with the end of its log. */
  received(messages: readonly Message[], lastIndex: number): void {
    for (const { type, from } of messages) if (type === 'propose' || type === 'read') this.awaited.set(from, lastIndex);
  }

  send(messages: readonly Message[]): void {
    const now: Message[] = [];
    for (const message of messages) {
      const held = this.held.get(message.to);
      this.held.delete(message.to);
      if (message.type === 'commit' && !this.awaited.has(message.to)) {
        this.held.set(message.to, message);
        this.cancelTimer ??= this.clock.after(hold_ms, () => this.flush());
        continue;
      }
      const commit = 'commit' in message ? message.commit : 0;
      if (held !== undefined && held.commit > commit) now.push(held);
      if (message.type === 'commit' && commit >= this.awaited.get(message.to)!) this.awaited.delete(message.to);
      now.push(message);
    }
    if (now.length > 0) this.transmit(now);
  }

  /** Sends what is held. */
  flush(): void {
    this.cancelTimer?.();
    this.cancelTimer = undefined;
    const held = [...this.held.values()];
    this.held.clear();
    if (held.length > 0) this.transmit(held);
  }
}
