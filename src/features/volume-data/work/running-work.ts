import { isDeepStrictEqual } from 'node:util';
import { waitAtMost } from '../../../model/async/pause.js';
import { complete } from '../../../model/encoding/codec.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { VolumeOrder, VolumeWork, VolumeWorkReport, VolumeWorkStatus } from '../../../model/types.js';
import { workActions } from './actions.js';
import type { WorkContext } from './work-context.js';

/** Each report is an entry in Raft's log. */
const report_ms = 1_000;

type Surroundings = Pick<
  WorkContext,
  'machine' | 'files' | 'host' | 'images' | 'volumes' | 'clock' | 'isCopiedByOthers' | 'secretsOf'
> & {
  send(report: VolumeWorkReport): void;
};

/** One work on its node. It reports its status until its order shows that the store has it. */
export class RunningWork {
  /** Never rejects. */
  readonly ended: Promise<void>;
  #status = complete('VolumeWorkStatus', { State: 'working' });
  readonly #withdrawal = new AbortController();
  #onChange = () => {};
  #cancelReport: () => void;

  /** It begins once `after` has resolved. */
  constructor(
    private order: VolumeOrder,
    private readonly node: Surroundings,
    after: Promise<unknown>,
  ) {
    this.#cancelReport = node.clock.after(report_ms, () => this.#sendStatus());
    this.ended = after
      .then(() => this.#run())
      .then(
        () => this.#report({ State: 'done' }),
        (error) => this.#report({ State: 'failed', Err: messageOf(error) }),
      );
  }

  get work(): VolumeWork {
    return this.order.Work!;
  }

  follow(order: VolumeOrder): void {
    this.order = order;
    this.#onChange();
  }

  withdraw(): void {
    this.#withdrawal.abort();
    this.#cancelReport();
    this.#onChange();
  }

  async #run(): Promise<void> {
    const { signal } = this.#withdrawal;
    const action = workActions[this.work.Action];
    if (action === undefined) throw new ShoalError('not-supported', `this node cannot ${this.work.Action} volumes`);
    signal.throwIfAborted();
    const running = this;
    await action({
      ...this.node,
      signal,
      get order() {
        return running.order;
      },
      get work() {
        return running.work;
      },
      untilChange: (limit_ms) => waitAtMost(this.node.clock, limit_ms, (end) => (this.#onChange = end)),
      report: (status) => this.#report(status),
    });
  }

  #report(fields: Partial<VolumeWorkStatus>): void {
    const { State } = this.#status;
    this.#status = { ...this.#status, ...fields };
    if (this.#status.State !== State) this.#sendStatus();
  }

  #sendStatus(): void {
    if (this.#withdrawal.signal.aborted) return;
    if (!isDeepStrictEqual(this.#status, this.work.Status))
      this.node.send({ WorkID: this.work.ID, Status: this.#status });
    this.#cancelReport();
    this.#cancelReport = this.node.clock.after(report_ms, () => this.#sendStatus());
  }
}
