import assert from 'node:assert/strict';
import { FullDiskAlert } from '../../../../src/features/notifications/delivery/full-disk-alert.js';
import type { Notification } from '../../../../src/model/types.js';
import { isServing } from '../../../../src/network/routes/published-routes.js';
import { reserveName } from '../../../../src/raft/log/reserve.js';
import { processClock, type World } from '../../world.js';
import { WithoutManagersScenario } from './scenario.js';

const reserve_bytes = 2 * 1024 ** 2;

/** The only manager's disk is full, and for ten minutes it cannot write. A replica crashes every 30 s, also on the node that holds a lease. */
class FullDiskScenario extends WithoutManagersScenario {
  readonly #host = this.cluster.managers[0]!;
  /** `+CODE` has begun, `-CODE` is over. */
  readonly #alerts: string[] = [];

  override async run() {
    const { disk } = this.#host;
    this.#host.logReserve_bytes = reserve_bytes;
    await this.deploy();
    await this.#addReceiver();
    await this.pass(120_000); // until the reserve has closed after the start

    disk.faults.capacity = disk.used();
    this.crash(this.running('once')[0]!);
    await this.pass(30_000);
    assert.deepEqual(this.#alerts, ['+service-failed'], 'the reserve carries an alert');
    await this.#spendReserve();
    assert.equal(disk.content(reserveName).length, reserve_bytes / 2);

    await this.serve(15_000);
    const crashes = 20;
    for (let round = 0; round < crashes; round++) {
      this.crash(this.web[round % this.web.length]!);
      await this.serve(30_000);
      for (const task of this.web) this.assertInRotation(task);
    }
    assert.deepEqual(this.#alerts.slice(1), ['+manager-disk-full']);

    await this.#removeService('limited');
    disk.faults.capacity = Number.POSITIVE_INFINITY;
    await this.serve(90_000);
    assert.deepEqual(this.#alerts.slice(2), ['-manager-disk-full']);
    assert.equal(disk.content(reserveName).length, reserve_bytes);
    const adopted = this.web.map(({ ID }) => this.#host.view!.get('Task', ID)).filter(isServing);
    assert.deepEqual(
      adopted.map(({ Status }) => Status.LocalRestarts?.Count),
      [7, 7, 6],
    );
    assert.deepEqual([this.starts('leased'), this.running('leased').length], [1, 1]);
    this.assertNobodyAsks();
    await this.#crashLeasedTask();
    return { trace: this.cluster.trace.digest(), crashes };
  }

  /** On a disk that is full again. */
  async #crashLeasedTask(): Promise<void> {
    const { disk } = this.#host;
    disk.faults.capacity = disk.used();
    await this.#spendReserve('later');
    await this.pass(15_000);
    this.crash(this.running('leased')[0]!);
    await this.pass(60_000);
    assert.equal(this.starts('leased'), 1, 'a task has started without a new lease');
    disk.faults.capacity = Number.POSITIVE_INFINITY;
    await this.pass(90_000);
    assert.deepEqual([this.starts('leased'), this.running('leased').length], [2, 1]);
  }

  async #addReceiver(): Promise<void> {
    const { cluster, world } = this;
    cluster.web.serve('chat.test', async ({ body }) => {
      const { Begun, Over }: Notification = JSON.parse(body!).data;
      this.#alerts.push(...Begun.map(({ Code }) => `+${Code}`), ...Over.map(({ Code }) => `-${Code}`));
      return { status: 200, headers: {}, body: '' };
    });
    const Spec = { Name: 'chat', Format: 'webhook', URL: 'https://chat.test/', Severity: 'error' } as const;
    await this.propose(() => [{ Action: 'create', Receiver: { ID: 'chat', Spec } }]);
    const { manager, nodeID } = this.#host;
    new FullDiskAlert({
      clock: processClock(world, 1, () => true),
      random: world.random,
      askWeb: manager!.outside!.askWeb!,
      nodeID: () => nodeID,
      manager: () => manager,
    }).start();
  }

  async #spendReserve(prefix = 'config'): Promise<void> {
    for (let count = 0; this.#host.manager!.diskProblem === undefined; count++) {
      assert.ok(count < 1_000, 'the reserve never ends');
      const Config = { ID: prefix + count, Spec: { Name: prefix + count, Labels: { pad: 'x'.repeat(30_000) } } };
      this.#host.propose({ Operations: [{ Action: 'create', Config }] }).catch(() => {}); // the last one times out
      await this.pass(500);
    }
  }

  /** As the API does it. */
  async #removeService(name: string): Promise<void> {
    const [task] = this.running(name);
    let isOpen = false;
    void this.#host.manager!.openReserve().then(() => (isOpen = true));
    await this.pass(5_000, () => isOpen);
    await this.propose(() => [{ Action: 'remove', Kind: 'Service', ID: task!.ServiceID }]);
    await this.serve(60_000);
    assert.equal(this.containerOf(task!), undefined, 'the removed service still runs');
  }
}

export function simulateFullDisk(world: World) {
  return new FullDiskScenario(world, { managers: 1, workers: 4 }).run();
}
