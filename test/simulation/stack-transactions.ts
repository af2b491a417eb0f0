import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import { connectedCaller } from '../../src/api/access/caller.js';
import type { Api, RequestContext } from '../../src/api/http/request-context.js';
import { defaultApiLimits } from '../../src/api/http/request-limits.js';
import { deployStack } from '../../src/features/stacks/deploy/deploy-stack.js';
import { rollBackStack } from '../../src/features/stacks/history/roll-back.js';
import { updateIfUnchanged } from '../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../src/model/encoding/codec.js';
import { codeOf, ShoalError } from '../../src/model/errors.js';
import { seededRandom } from '../../src/model/random.js';
import { stackLabel } from '../../src/model/service/stack-label.js';
import type { DeployRequest, DeployResult } from '../../src/model/types.js';
import type { View } from '../../src/store/view.js';
import { Cluster } from './cluster/cluster.js';
import type { Host } from './cluster/hosts/host.js';
import { processClock, type World } from './world.js';

// Deployments on three managers with real Raft. Each of them loses the leader one event of the simulation later than the one before.

const Labels = { [stackLabel]: 'shop' };

/** Each version has its own content of the secret, its own images, and a service that the next one prunes. */
function stackOf(version: number): DeployRequest {
  const Secrets = [{ SecretName: 'shop_key', File: { Name: 'key', UID: '0', GID: '0' } }];
  const Services = ['a', 'b', `only${version}`].map((name) => ({
    Spec: {
      Name: `shop_${name}`,
      Labels,
      Mode: { Replicated: { Replicas: 0 } },
      TaskTemplate: { ContainerSpec: { Image: `web:${version}`, Secrets } },
    },
  }));
  const secret = { Name: 'shop_key', Labels, Data: Buffer.from(String(version)) };
  return complete('DeployRequest', { RequestID: `deploy${version}`, Secrets: [secret], Services, Prune: true });
}

/** Throws unless the whole stack is of one version. 0: there is none. */
function versionIn(view: View): number {
  const secret = view.byName('Secret', 'shop_key');
  const version = Number(secret?.Spec?.Data ?? 0);
  const services = [...view.list('Service')].map(({ Spec }) => {
    const { Image, Secrets } = Spec!.TaskTemplate!.ContainerSpec!;
    return `${Spec!.Name} ${Image} ${Secrets[0]?.SecretID}`;
  });
  const expected = ['a', 'b', `only${version}`].map((name) => `shop_${name} web:${version} ${secret?.ID}`);
  assert.deepEqual(services.sort(), version === 0 ? [] : expected);
  return version;
}

type Request = (api: Api, context: RequestContext) => Promise<DeployResult>;

class Scenario {
  readonly cluster: Cluster;
  /** The version of the stack after each entry that changed it, by Raft's index. */
  readonly versions = new Map<number, number>();
  /** Proposals of deployments that another writer overtook. */
  conflicts = 0;
  readonly #watched = new WeakSet<object>();

  constructor(readonly world: World) {
    this.cluster = new Cluster(this.world, 0);
  }

  async pass(isDone: () => boolean): Promise<void> {
    await this.world.run(this.world.now_ms + 120_000, () => {
      for (const host of this.cluster.managers) this.#watch(host);
      return isDone();
    });
    assert.ok(isDone(), 'it did not come to an end');
  }

  /** Checks every state that a manager goes through. */
  #watch({ manager }: Host): void {
    if (manager === undefined || this.#watched.has(manager)) return;
    this.#watched.add(manager);
    manager.watch(({ index, changes, origin }) => {
      try {
        const version = versionIn(manager.view);
        if (origin === 'api' && changes.some(({ kind }) => kind === 'Secret')) this.versions.set(index, version);
      } catch (error) {
        this.cluster.failed(error);
      }
    });
  }

  /** Another program forces an update of one service, as often as it can for a moment. */
  async interfere(): Promise<void> {
    for (let left = this.world.between(0, 3); left > 0; left--) {
      const host = this.world.pick(this.cluster.managers)!;
      const service = host.view?.byName('Service', 'shop_b');
      if (service === undefined) return;
      const template = service.Spec!.TaskTemplate!;
      const Spec = { ...service.Spec, TaskTemplate: { ...template, ForceUpdate: template.ForceUpdate + 1 } };
      const Time = new Date(processClock(this.world, 1, () => true).now()).toISOString();
      await host.propose({ Time, Operations: [updateIfUnchanged('Service', { ...service, Spec })] }).catch(() => {});
    }
  }

  /** As the client does: again, at any manager, until it knows the outcome. */
  send(first: Host, request: Request): { result?: DeployResult; attempts: number } {
    const sent: ReturnType<Scenario['send']> = { attempts: 0 };
    const repeat = async () => {
      for (let host = first; sent.result === undefined; host = this.world.pick(this.cluster.managers)!) {
        sent.attempts++;
        try {
          sent.result = await this.#call(host, request);
        } catch (thrown) {
          if (!(thrown instanceof ShoalError && thrown.status === 503)) throw thrown;
          await this.world.sleep(1_000);
        }
      }
    };
    repeat().catch((error) => this.cluster.failed(error));
    return sent;
  }

  /** The request's handler, in the daemon of the host, and for as long as that lives. */
  async #call(host: Host, request: Request): Promise<DeployResult> {
    const { manager: runtime, process: daemon } = host;
    const gone = new ShoalError('unavailable', `${host.name} is down`);
    if (runtime === undefined) throw gone;
    const propose: typeof runtime.propose = (transaction) =>
      runtime.propose(transaction).catch((thrown) => {
        if (codeOf(thrown) === 'out-of-sequence') this.conflicts++;
        throw thrown;
      });
    const manager = { view: runtime.view, read: () => runtime.read(), propose };
    const api = {
      backend: { manager: () => manager, local: () => ({ nodeID: host.nodeID }) },
      engines: { local: { version: {} } },
      limits: defaultApiLimits,
      clock: processClock(this.world, 1, () => daemon!.isAlive),
      random: seededRandom(this.world.random.below(2 ** 31)),
      log: createLogger({ silent: true }),
    } as unknown as Api;
    const connection = new AbortController();
    const caller = connectedCaller({} as never, 'socket');
    const context = {
      request: { headers: {} },
      caller,
      closed: connection.signal,
      query: new URLSearchParams(),
    } as RequestContext;
    const ended = async () => {
      while (daemon!.isAlive && !connection.signal.aborted) await this.world.sleep(100);
      throw gone;
    };
    return Promise.race([request(api, context), ended()]).finally(() => connection.abort());
  }

  /** Kills the leader so many events after the request began. Whether the request was still under way then. */
  async withLostLeader(events: number, atLeader: boolean, request: Request) {
    const { world, cluster } = this;
    await this.pass(
      () =>
        cluster.leader !== undefined &&
        cluster.managers.every(({ view }) => view?.index === cluster.leader?.view?.index),
    );
    const [leader, start] = [cluster.leader!, world.steps];
    const sent = this.send(atLeader ? leader : cluster.managers.find((one) => one !== leader)!, request);
    this.interfere().catch((error) => cluster.failed(error));
    await this.pass(() => world.steps >= start + events || sent.result !== undefined);
    const wasUnderWay = sent.result === undefined;
    leader.kill();
    world.after(world.between(1, 3_000), () => leader.start());
    await this.pass(() => sent.result !== undefined && leader.manager !== undefined);
    return { ...sent, wasUnderWay };
  }
}

export async function simulateStackTransactions(world: World, seed: number) {
  const atLeader = seed % 3 !== 2;
  const scenario = new Scenario(world);
  await scenario.cluster.found();
  const expected: number[] = [];
  let repeated = 0;
  for (let events = 0, finished = 0; finished < 3; events++) {
    const isRollback = events % 3 === 2;
    const version = isRollback ? expected.at(-2)! : events + 1;
    const rollback = complete('RollbackRequest', { RequestID: `back${events}`, To: Math.max(0, expected.length - 1) });
    const { result, attempts, wasUnderWay } = await scenario.withLostLeader(events, atLeader, (api, context) =>
      isRollback ? rollBackStack(api, context, 'shop', rollback) : deployStack(api, context, 'shop', stackOf(version)),
    );
    expected.push(version);
    assert.deepEqual([...scenario.versions.values()], expected);
    assert.equal(result?.Number, expected.length);
    if (attempts > 1) repeated++;
    if (!wasUnderWay) finished++;
  }
  return { conflicts: scenario.conflicts, repeated };
}
