import { createNotificationController } from '../../../src/features/notifications/controller.js';
import { ServiceController } from '../../../src/manager/controllers/services/service-controller.js';
import type { Delivery, Notification, ReceiverSpecInit } from '../../../src/model/types.js';
import type { AskWeb, WebAnswer } from '../../../src/model/web-request.js';
import { SwitchedManager } from '../switched-manager.js';

export interface ReceivedRequest {
  /** Since the cluster began. */
  at_s: number;
  body: string | undefined;
  /** The pending message in the store, when the request was made. */
  message: Notification | undefined;
}

export class FakeReceiver {
  readonly requests: ReceivedRequest[] = [];
  /** Those that it has answered with 200. */
  readonly taken: Notification[] = [];
  /** `hangs`: until the request's time limit. */
  answer: Partial<WebAnswer> | 'hangs' = {};

  /** A line for each message: `+ID` has begun, `-ID` is over. */
  get story(): string[] {
    return this.taken.map(({ Begun, Over }) =>
      [...Begun.map(({ ID }) => `+${ID}`), ...Over.map(({ ID }) => `-${ID}`)].join(' '),
    );
  }
}

/** A leader with three nodes, the real controllers of services and notifications, and receivers that exist only here. */
export class NotifyingCluster {
  readonly manager: SwitchedManager;
  readonly #receivers = new Map<string, FakeReceiver>();
  #term = 1;

  constructor() {
    this.manager = new SwitchedManager(() => [
      new ServiceController(undefined),
      createNotificationController({ askWeb: this.#askWeb, raftStatus: () => this.manager.raft.status() })!,
    ]);
    this.manager.runner.start();
    this.manager.lead(this.#term);
  }

  get world() {
    return this.manager.world;
  }

  /** Its name is its ID, too. */
  addReceiver(Name: string, spec: ReceiverSpecInit = {}): FakeReceiver {
    const Spec = { Name, Format: 'slack', URL: `https://${Name}.test/hook`, ...spec };
    const receiver = new FakeReceiver();
    this.#receivers.set(`${Name}.test`, receiver);
    this.world.commit([{ Action: 'create', Receiver: { ID: Name, Spec } }]);
    return receiver;
  }

  changeReceiver(ID: string, spec: ReceiverSpecInit): void {
    const { Spec } = this.world.store.get('Receiver', ID)!;
    this.world.commit([{ Action: 'update', Receiver: { ID, Spec: { ...Spec, ...spec } } }]);
  }

  delivery(name: string): Delivery {
    return this.world.store.get('Delivery', name)!;
  }

  /** The next leader has nothing but the store. */
  changeLeader(): void {
    this.manager.follow();
    this.manager.lead(++this.#term);
  }

  /** Workers act after each step. */
  async pass(time_s: number, step_s = 1): Promise<void> {
    for (let left_s = time_s; left_s > 0; left_s -= step_s) {
      await this.manager.clock.advance(Math.min(step_s, left_s) * 1000);
      this.world.now = this.manager.clock.now();
      this.world.runWorkers();
    }
  }

  readonly #askWeb: AskWeb = ({ url, body, timeout_ms }) => {
    const { clock } = this.manager;
    const { host } = new URL(url);
    const receiver = this.#receivers.get(host)!;
    const message = this.delivery(host.replace('.test', '')).Pending ?? undefined;
    receiver.requests.push({ at_s: clock.monotonic() / 1000, body, message });
    if (receiver.answer === 'hangs')
      return new Promise((_, reject) => clock.after(timeout_ms, () => reject(new Error('no answer'))));
    const answer = { status: 200, headers: {}, body: '', ...receiver.answer };
    if (answer.status === 200 && message) receiver.taken.push(message);
    return Promise.resolve(answer);
  };
}
