import { once } from 'node:events';
import { finished } from 'node:stream/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'winston';
import type { Clock } from '../../../model/async/clock.js';
import { waitAtMost } from '../../../model/async/pause.js';
import { ShoalError } from '../../../model/errors.js';
import type { VolumeChunk } from '../../../model/types.js';
import { widenWindow } from '../../../security/flow-window.js';
import type { IdentityOf } from '../../../security/identity.js';
import type { RunningProgram } from '../../../worker/helper-containers/program-containers.js';
import { channelOfCall, type FillCall } from './transfer-call.js';
import type { TransferPermit } from './volume-machine.js';

/** The leader tells both nodes at once, and the sender may hear it first. */
const permitWait_ms = 10_000;

export interface IncomingOptions {
  identityOf: IdentityOf;
  /** Starts the copier that fills a copy, unless `signal` is aborted before its turn. */
  startReceiver(permit: TransferPermit, signal: AbortSignal): Promise<RunningProgram>;
  clock: Clock;
  log: Logger;
}

interface Incoming {
  permit: TransferPermit;
  abort: AbortController;
}

/** Serves the nodes that fill copies on this one: only as a permit says, and one at a time for a copy. */
export class IncomingTransfers {
  #permits: readonly TransferPermit[] = [];
  readonly #byCopy = new Map<string, Incoming>();
  readonly #waiting = new Set<() => void>();

  constructor(private readonly options: IncomingOptions) {}

  accept(permits: readonly TransferPermit[]): void {
    this.#permits = permits;
    for (const [copyID, { permit }] of this.#byCopy)
      if (!this.#permitFor(permit)) this.end(copyID, 'the transfer is no longer permitted');
    for (const check of this.#waiting) check();
  }

  /** Ends the call. Its copier may run for a moment longer. */
  end(copyID: string, why: string): void {
    this.#byCopy.get(copyID)?.abort.abort(new ShoalError('unavailable', why));
  }

  /** Throws what the caller is to be told. */
  async serve(call: FillCall): Promise<void> {
    const { nodeID: fromNodeID } = this.options.identityOf(call);
    const abort = new AbortController();
    const onGone = () => abort.abort(new ShoalError('unavailable', 'the sender has disconnected'));
    call.on('cancelled', onGone);
    if (call.cancelled) onGone();
    const { WorkID: workID, CopyID: copyID, Volumes: volumes } = await this.#firstRequest(call, abort.signal);
    const wanted = { workID, copyID, volumes, fromNodeID };
    await this.#awaitPermit(wanted);
    abort.signal.throwIfAborted();
    const permit = this.#permitFor(wanted);
    if (permit === undefined)
      throw new ShoalError('forbidden', 'the leader has not instructed this node to accept these volumes');

    this.end(copyID, 'another transfer to the same copy has begun');
    const incoming = { permit, abort };
    this.#byCopy.set(copyID, incoming);
    try {
      await this.#connect(call, incoming);
    } catch (error) {
      throw abort.signal.aborted ? abort.signal.reason : error;
    } finally {
      if (this.#byCopy.get(copyID) === incoming) this.#byCopy.delete(copyID);
    }
  }

  async #firstRequest(call: FillCall, signal: AbortSignal) {
    let first: VolumeChunk | undefined;
    await waitAtMost(this.options.clock, permitWait_ms, (end) => {
      call.once('data', (chunk: VolumeChunk) => {
        call.pause();
        first = chunk;
        end();
      });
      signal.addEventListener('abort', end);
    });
    if (!first?.Fill) throw new ShoalError('invalid-argument', 'a transfer must begin by naming its copy');
    return first.Fill;
  }

  async #awaitPermit(permit: TransferPermit): Promise<void> {
    let check = () => {};
    await waitAtMost(this.options.clock, permitWait_ms, (end) => {
      check = () => {
        if (this.#permitFor(permit)) end();
      };
      this.#waiting.add(check);
      check();
    });
    this.#waiting.delete(check);
  }

  #permitFor(wanted: TransferPermit): TransferPermit | undefined {
    const terms = ({ workID, copyID, fromNodeID, volumes }: TransferPermit) => [workID, copyID, fromNodeID, ...volumes];
    return this.#permits.find((permit) => isDeepStrictEqual(terms(permit), terms(wanted)));
  }

  async #connect(call: FillCall, { permit, abort: { signal } }: Incoming): Promise<void> {
    const { channel: copier } = await this.options.startReceiver(permit, signal);
    const sender = channelOfCall(call);
    try {
      signal.throwIfAborted();
      if (!widenWindow(call)) this.options.log.warn('volumes will be received slowly from distant nodes');
      call.write({ HasBase: Boolean(permit.baseCopyID) });
      sender.pipe(copier).pipe(sender, { end: false });
      // What the copier has said last must reach the sender before the status does.
      await finished(copier, { writable: false, signal }).finally(() =>
        signal.aborted ? undefined : once(sender.end(), 'finish', { signal }),
      );
    } finally {
      copier.destroy();
      sender.destroy();
    }
  }
}
