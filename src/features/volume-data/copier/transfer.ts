import type { Duplex } from 'node:stream';
import type { Clock } from '../../../model/async/clock.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { PassProgress, Transfer, TransferRequest } from '../machine/volume-machine.js';
import { type CopierCommand, CopierFrames, type CopierReport, longestSilence_ms } from './protocol.js';

export interface CopierEnds {
  /** Standard input and output of `volume-copier.js send`. */
  sender: Duplex;
  /** Those of `volume-copier.js receive`. */
  receiver: Duplex;
  /** Bytes a second; 0: no limit. */
  rate: number;
  clock: Clock;
  /** Of the volumes, in the order of the programs' roots. */
  names: readonly string[];
  peerName: string;
  /** The receiver runs with `--base`. */
  hasBase?: boolean | undefined;
  onMeasured?: TransferRequest['onMeasured'];
}

type Side = 'sender' | 'receiver';
type PassOptions = Parameters<Transfer['pass']>[0];

/** So much time that was not used may be made up for: timers are late. */
const burst_ms = 50;

/** Relays between the two programs. */
export function startTransfer(ends: CopierEnds): Transfer {
  return new Relay(ends);
}

class Relay implements Transfer {
  private failure: ShoalError | undefined;
  private call: { onReport(side: Side, report: CopierReport): void; reject(error: ShoalError): void } | undefined;
  private readonly heardAt: Record<Side, number>;
  /** Why the sender is not read at present. */
  private readonly holds = new Set<'rate' | 'receiver'>();
  /** The passes that were ordered, and that the receiver is not through with. */
  private unapplied = 0;
  private hasOffered = false;
  private rate = 0;
  /** When the rate allows what has been relayed so far. */
  private paidAt = 0;
  private cancelWatch = () => {};
  private cancelRateHold = () => {};

  constructor(private readonly ends: CopierEnds) {
    const now = ends.clock.monotonic();
    this.heardAt = { sender: now, receiver: now };
    this.listen('sender', (piece) => this.relay(piece));
    this.listen('receiver');
    ends.receiver.on('drain', () => this.release('receiver'));
    ends.sender.on('drain', () => ends.receiver.resume());
    this.watch();
  }

  async pass(options: PassOptions): Promise<PassProgress> {
    if (!this.ends.hasBase || this.hasOffered) return this.runPass('pass', options);
    this.hasOffered = true;
    // To the caller the two are one pass, so no commit can come between them.
    const { sent_bytes } = await this.runPass('offer', { ...options, isLast: false });
    const withOffers = (progress: PassProgress) => ({ ...progress, sent_bytes: sent_bytes + progress.sent_bytes });
    const onProgress = (progress: PassProgress) => options.onProgress?.(withOffers(progress));
    return withOffers(await this.runPass('pass', { ...options, onProgress }));
  }

  private runPass(kind: 'pass' | 'offer', { isLast, rate = this.ends.rate, onProgress }: PassOptions) {
    this.rate = isLast ? 0 : rate;
    let result: PassProgress | undefined;
    this.unapplied++;
    return this.command({ do: kind, isLast, rate: this.rate }, (side, report) => {
      if (kind === 'offer' && report.is === 'matched') {
        const { matches, checksum } = report;
        if (!this.tellSender({ do: 'confirm', matches, checksum })) this.ends.receiver.pause();
      }
      if (side === 'sender' && (report.is === 'progress' || report.is === 'passed')) {
        const { is, ...progress } = report;
        if (is === 'passed') result = progress;
        onProgress?.(progress);
      }
      // Tasks wait for the last pass. After another, the receiver must catch up, or the last would have to wait for it.
      return isLast || this.unapplied === 0 ? result : undefined;
    });
  }

  async commit(): Promise<void> {
    this.rate = 0;
    await this.command({ do: 'commit' }, (side, { is }) => (side === 'receiver' && is === 'committed') || undefined);
  }

  async close(): Promise<void> {
    this.fail(this.error('the transfer was stopped'));
  }

  /** Resolves with the first result that a report gives. */
  private command<T>(command: CopierCommand, resultOf: (side: Side, report: CopierReport) => T | undefined) {
    return new Promise<T>((resolve, reject) => {
      if (this.failure) return reject(this.failure);
      const onReport = (side: Side, report: CopierReport) => {
        const result = resultOf(side, report);
        if (result === undefined) return;
        this.call = undefined;
        resolve(result);
      };
      this.call = { onReport, reject };
      this.tellSender(command);
    });
  }

  /** False if its input buffer is full. */
  private tellSender(command: CopierCommand): boolean {
    return this.ends.sender.write(`${JSON.stringify(command)}\n`);
  }

  private listen(side: Side, onStream?: (piece: Buffer) => void): void {
    const stream = this.ends[side];
    const frames = new CopierFrames((report) => this.hear(side, report), onStream);
    stream.on('data', (chunk: Buffer) => {
      this.heardAt[side] = this.ends.clock.monotonic();
      try {
        if (!this.failure) frames.push(chunk);
      } catch (cause) {
        this.fail(this.error(`${this.nameOf(side)} sent an invalid message`, cause));
      }
    });
    stream.on('error', (cause) => {
      const lost = `the connection to ${this.nameOf(side)} was lost: ${messageOf(cause)}`;
      this.fail(cause instanceof ShoalError ? cause : this.error(lost, cause));
    });
    const onEnd = () => this.fail(this.error(`${this.nameOf(side)} has exited`));
    stream.on('end', onEnd).on('close', onEnd).resume();
    if (stream.destroyed) onEnd();
  }

  private hear(side: Side, report: CopierReport): void {
    if (side === 'receiver' && report.is === 'applied') this.unapplied--;
    if (report.is === 'measured') this.ends.onMeasured?.(report);
    const trouble = this.explain(side, report);
    const code = report.is === 'failed' ? 'unavailable' : 'failed-precondition';
    if (trouble === undefined) this.call?.onReport(side, report);
    else this.fail(new ShoalError(code, `${this.heading()}: ${trouble}`));
  }

  /** Undefined if it is no trouble. */
  private explain(side: Side, trouble: CopierReport): string | undefined {
    const { names, peerName } = this.ends;
    const remedy = 'Free up disk space there, or choose another node';
    switch (trouble.is) {
      case 'no-room':
        return (
          `not enough disk space on ${peerName}: ${mebibytes(trouble.needed_bytes)} more are needed, ` +
          `${mebibytes(trouble.free_bytes)} are free, and ${mebibytes(trouble.reserve_bytes)} must stay free. ${remedy}`
        );
      case 'no-inodes':
        return `not enough disk space on ${peerName}: its disk can take ${trouble.free} more files, not ${trouble.needed}. ${remedy}`;
      case 'full':
        return side === 'receiver'
          ? `not enough disk space on ${peerName}: its disk is full. ${remedy}`
          : 'the disk of the sending node is too full for the list of what was sent (up to 1 % of the data). Free up disk space there';
      case 'committed-before':
        return `the copy on ${peerName} is already complete, and cannot be written again. Create a new copy`;
      case 'failed': {
        const volume = names[trouble.root ?? -1];
        const place = volume === undefined ? '' : ` at ${JSON.stringify(`/${trouble.path ?? ''}`)} in ${volume}`;
        return `${this.nameOf(side)} failed${place}: ${trouble.text}`;
      }
      default:
        return undefined;
    }
  }

  private relay(piece: Buffer): void {
    const { receiver, clock } = this.ends;
    if (this.failure) return;
    if (!receiver.write(piece)) this.hold('receiver');
    if (this.rate === 0) return;
    const now = clock.monotonic();
    this.paidAt = Math.max(this.paidAt, now - burst_ms) + (piece.length / this.rate) * 1000;
    if (this.paidAt <= now) return;
    this.hold('rate');
    this.cancelRateHold();
    this.cancelRateHold = clock.after(this.paidAt - now, () => this.release('rate'));
  }

  private hold(why: 'rate' | 'receiver'): void {
    this.holds.add(why);
    this.ends.sender.pause();
  }

  private release(why: 'rate' | 'receiver'): void {
    if (!this.holds.delete(why) || this.holds.size > 0) return;
    this.heardAt.sender = this.ends.clock.monotonic();
    this.ends.sender.resume();
  }

  private watch(): void {
    if (this.failure) return;
    const now = this.ends.clock.monotonic();
    if (this.holds.size > 0) this.heardAt.sender = now; // it cannot be heard
    const side = this.heardAt.sender < this.heardAt.receiver ? 'sender' : 'receiver';
    const left_ms = this.heardAt[side] + longestSilence_ms - now;
    if (left_ms > 0) this.cancelWatch = this.ends.clock.after(left_ms, () => this.watch());
    else this.fail(this.error(`${this.nameOf(side)} has not responded for ${longestSilence_ms / 1000} s`));
  }

  private fail(error: ShoalError): void {
    if (this.failure) return;
    this.failure = error;
    this.cancelWatch();
    this.cancelRateHold();
    this.ends.sender.destroy();
    this.ends.receiver.destroy();
    this.call?.reject(error);
  }

  private nameOf(side: Side): string {
    return `the copier on ${side === 'sender' ? 'the sending node' : this.ends.peerName}`;
  }

  private heading(): string {
    const { names, peerName } = this.ends;
    return `cannot copy ${names.length === 1 ? 'volume' : 'volumes'} ${names.join(', ')} to ${peerName}`;
  }

  private error(why: string, cause?: unknown): ShoalError {
    return new ShoalError('unavailable', `${this.heading()}: ${why}`, { cause });
  }
}

const mebibytes = (bytes: number) => `${Math.ceil(bytes / 1024 ** 2)} MiB`;
