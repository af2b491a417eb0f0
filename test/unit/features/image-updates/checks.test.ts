import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { askRegistriesNow } from '../../../../src/features/image-updates/checks/ask-now.js';
import { createImageCheckController } from '../../../../src/features/image-updates/checks/controller.js';
import { findingsOf } from '../../../../src/features/image-updates/checks/findings.js';
import type { Controller } from '../../../../src/manager/controllers/controller.js';
import {
  answerWith,
  digestNamed,
  FakeRegistries,
  loginHeader,
} from '../../../helpers/image-updates/fake-registries.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';

const [minute_ms, hour_ms] = [60_000, 3_600_000];
const pinned = (name: string, image = name.split(':')[1]!) => `${name}@${digestNamed(image)}`;

/** The controller alone, woken as a leader would wake it. */
class CheckedCluster extends ReconcileHarness {
  readonly registry = new FakeRegistries();
  wakeAt: number | undefined;
  isDue = false;
  #controller!: Controller;

  constructor() {
    super();
    this.newLeader();
    this.store.watch(({ changes }) => {
      for (const change of changes) if (this.#controller.concerns(change, this.store)) this.isDue = true;
    });
  }

  newLeader(): void {
    this.#controller = createImageCheckController({ raftStatus: () => undefined, askWeb: this.registry.ask })!;
    this.isDue = true;
  }

  follow(name: string, Image: string, settings: Record<string, string> = {}): void {
    const labels = Object.entries({ follow: 'digest', ...settings }).map(([key, value]) => [
      `shoal.image.${key}`,
      value,
    ]);
    this.create(name, 1, { Labels: Object.fromEntries(labels), TaskTemplate: { ContainerSpec: { Image } } });
  }

  async run(time_ms = 1_000): Promise<void> {
    const end_ms = this.now + time_ms;
    for (let plans = 0; this.isDue || (this.wakeAt ?? Number.POSITIVE_INFINITY) <= end_ms; plans++) {
      assert.ok(plans < 5_000, 'planning does not come to an end');
      if (!this.isDue) this.now = Math.max(this.now, this.wakeAt!);
      this.isDue = false;
      const { transactions, wakeAt } = this.#controller.plan(this.store, this.now, this.random);
      this.wakeAt = wakeAt;
      for (const transaction of transactions) this.apply(transaction);
      await nextTurn();
    }
    this.now = end_ms;
  }

  findings(name = 'web') {
    const service = this.service(name);
    return findingsOf(this.store, service)!;
  }

  askNow() {
    const inputs = { view: this.store, outside: { askWeb: this.registry.ask }, now_ms: this.now };
    return askRegistriesNow(inputs, [...this.store.list('Service')]);
  }

  /** The hosts of the requests since the last call. */
  asked(): string[] {
    return this.registry.requests.splice(0).map(({ url }) => new URL(url).host);
  }
}

describe('checks of images', () => {
  let cluster: CheckedCluster;
  let registry: FakeRegistries;
  const web = pinned('a.test/web:1.0.0');
  const candidates = (name?: string) => cluster.findings(name).candidates.map(({ tag, digest }) => `${tag}@${digest}`);
  beforeEach(() => {
    cluster = new CheckedCluster();
    ({ registry } = cluster);
    registry.push('1.0.0');
  });

  it('cost nothing where no service follows an image', async () => {
    await cluster.run();
    cluster.create('plain', 1);
    cluster.follow('off', web, { follow: 'off' });
    assert.deepEqual([cluster.isDue, cluster.wakeAt, cluster.store.count('ImageCheck')], [false, undefined, 0]);
  });

  it('take one request and one entry for 100 services, at the shortest of their intervals', async () => {
    for (let at = 0; at < 100; at++) cluster.follow(`web${at}`, web, at === 50 ? { interval: '10m' } : {});
    await cluster.run();
    assert.deepEqual(registry.take(), ['HEAD https://a.test/v2/web/manifests/1.0.0']);
    const { index } = cluster.store;
    await cluster.run(35 * minute_ms);
    assert.deepEqual([cluster.asked().length, cluster.store.index - index], [3, 3]);
  });

  it('are separate for different logins, which they do not store', async () => {
    cluster.follow('web', web);
    cluster.follow('other', web);
    const RegistryAuth = loginHeader({ username: 'me', password: 'canary' });
    registry.push('1.0.0', 'private');
    registry.intercept = ({ headers }) =>
      headers?.authorization ? undefined : answerWith(401, { 'www-authenticate': 'Basic' });
    await cluster.run();
    cluster.commit([{ Action: 'update', Service: { ...cluster.service('web'), RegistryAuth } }]);
    await cluster.run();
    assert.deepEqual([candidates('web').length, candidates('other').length], [1, 0]);
    assert.ok(!JSON.stringify([...cluster.store.list('ImageCheck')]).includes(RegistryAuth));
  });

  it('keep the age of an image when the login is renewed, once the registry has answered to the new one', async () => {
    cluster.follow('web', web);
    registry.push('1.0.0', 'second');
    await cluster.run(hour_ms);
    const [before, service] = [cluster.findings().candidates, cluster.service('web')];
    const RegistryAuth = loginHeader({ username: 'me', password: 'renewed' });
    registry.intercept = () => answerWith(500);
    cluster.commit([{ Action: 'update', Service: { ...service, PreviousSpec: service.Spec, RegistryAuth } }]);
    await cluster.run();
    assert.deepEqual([before.length, candidates()], [1, []]);
    registry.intercept = () => undefined;
    await cluster.run(minute_ms);
    assert.deepEqual([cluster.findings().candidates, cluster.store.count('ImageCheck')], [before, 1]);
  });

  it('go with the last service that needs them, also during a request', async () => {
    let answer = () => {};
    registry.intercept = () => new Promise((resolve) => (answer = () => resolve(answerWith(500))));
    cluster.follow('web', web);
    await cluster.run();
    cluster.removeService('web');
    await cluster.run();
    answer();
    await cluster.run();
    assert.deepEqual([cluster.store.count('ImageCheck'), cluster.wakeAt], [0, undefined]);
  });

  it('keep their time and the age of an image under a new leader, and count it anew for another digest', async () => {
    cluster.follow('web', web);
    registry.push('1.0.0', 'second');
    await cluster.run();
    const [first] = cluster.findings().candidates;
    cluster.newLeader();
    await cluster.run(1.5 * hour_ms);
    assert.deepEqual([cluster.asked().length, cluster.findings().candidates], [2, [first]]);
    registry.push('1.0.0', 'third');
    await cluster.run(hour_ms);
    assert.ok(cluster.findings().candidates[0]!.firstSeen_ms >= first!.firstSeen_ms + 2 * hour_ms);
  });

  it('offer nothing from before a service got its image, also one that it had earlier', async () => {
    cluster.follow('web', web);
    registry.push('1.0.0', 'second');
    await cluster.run();
    cluster.setImage('web', pinned('a.test/web:1.0.0', 'second'));
    await cluster.run();
    assert.equal(cluster.asked().length, 1);
    for (const image of ['1.0.0', 'third']) {
      registry.push('1.0.0', image);
      cluster.setImage('web', pinned('a.test/web:1.0.0', image));
      assert.deepEqual([candidates(), cluster.findings().answered_ms], [[], undefined]);
      await cluster.run();
      assert.deepEqual([candidates(), cluster.asked().length], [[], 1]);
    }
  });

  it('offer each service of a series only what is newer than its own', async () => {
    for (const tag of ['1.0.1', '1.0.2', '1.1.0']) registry.push(tag);
    cluster.follow('web', web, { follow: 'patch' });
    cluster.follow('ahead', pinned('a.test/web:1.0.1', 'earlier build'), { follow: 'patch' });
    await cluster.run();
    assert.equal(cluster.store.count('ImageCheck'), 1);
    const expected = ['1.0.2', '1.0.1'].map((tag) => `${tag}@${digestNamed(tag)}`);
    assert.deepEqual([candidates('web'), candidates('ahead')], [expected, expected]);
    registry.tags.delete('1.0.2');
    await cluster.run(hour_ms);
    assert.deepEqual(candidates('web'), expected.slice(1));
  });

  it('let a version grow old although newer ones keep coming, in bounded space', async () => {
    cluster.follow('web', web, { follow: 'patch', 'min-age': '24h' });
    for (let patch = 1; patch <= 30; patch++) {
      registry.push(`1.0.${patch}`);
      await cluster.run(hour_ms);
    }
    const found = cluster.findings().candidates;
    assert.equal(found.length, 13);
    assert.ok(found.some(({ firstSeen_ms }) => cluster.now - firstSeen_ms > 24 * hour_ms));
  });

  for (const status of [500, 404]) {
    it(`keep the last answer while a registry says ${status}, and try again ever more seldom`, async () => {
      cluster.follow('web', web);
      registry.push('1.0.0', 'second');
      await cluster.run();
      const before = cluster.findings();
      registry.intercept = () => answerWith(status);
      await cluster.run(hour_ms);
      const { failure } = cluster.findings();
      assert.ok(failure);
      cluster.asked();
      await cluster.run(8 * minute_ms);
      assert.deepEqual([cluster.asked().length, cluster.findings()], [4, { ...before, failure }]);
      registry.intercept = () => undefined;
      await cluster.run(8 * minute_ms);
      assert.deepEqual({ ...cluster.findings(), answered_ms: 0 }, { ...before, answered_ms: 0 });
    });
  }

  it('of other registries go on while one hangs', async () => {
    registry.intercept = (_, { host }) => (host === 'a.test' ? new Promise(() => {}) : undefined);
    for (let at = 0; at < 20; at++) cluster.follow(`web${at}`, `a.test/web${at}:1.0.0`);
    cluster.follow('web', 'b.test/web:1.0.0');
    await cluster.run();
    assert.deepEqual([cluster.asked(), candidates().length], [['a.test', 'b.test'], 1]);
  });

  it('are made again when the clock was set back by years', async () => {
    cluster.follow('web', web);
    await cluster.run();
    cluster.advanceClock(-20_000 * hour_ms);
    cluster.newLeader();
    await cluster.run();
    assert.equal(cluster.asked().length, 2);
  });

  const pauses = [
    ['429 with seconds', answerWith(429, { 'retry-after': '7200' }), 2 * hour_ms],
    [
      '503 with a date',
      answerWith(503, { date: new Date(0).toUTCString(), 'retry-after': new Date(hour_ms).toUTCString() }),
      hour_ms,
    ],
    ['429 without a time', answerWith(429), minute_ms],
    ['429 with years', answerWith(429, { 'retry-after': '999999999' }), 24 * hour_ms],
  ] as const;
  for (const [name, answer, pause_ms] of pauses) {
    it(`leave the whole registry alone after ${name}, also under a new leader and without that service`, async () => {
      registry.intercept = (_, { host }) => (host === 'a.test' ? answer : undefined);
      cluster.follow('first', 'a.test/first:1.0.0');
      cluster.follow('web', web);
      cluster.follow('other', 'b.test/web:1.0.0', { interval: '48h' });
      await cluster.run();
      assert.deepEqual(cluster.asked(), ['a.test', 'b.test']);
      assert.equal(cluster.findings().failure?.message, 'a.test is rate limiting requests');
      registry.intercept = () => undefined;
      cluster.removeService('first');
      cluster.newLeader();
      await cluster.run(pause_ms - 2_000);
      await cluster.askNow();
      assert.deepEqual(cluster.asked(), ['b.test']);
      await cluster.run(3_000);
      assert.deepEqual([cluster.asked(), cluster.findings().failure], [['a.test'], undefined]);
      assert.equal(cluster.store.count('ImageCheck'), 2);
    });
  }

  describe('for a dry run', () => {
    it('ask once for services with one question, keep known ages and store nothing', async () => {
      registry.push('1.0.1');
      for (const name of ['web', 'twin']) cluster.follow(name, web, { follow: 'patch' });
      cluster.create('plain', 1);
      await cluster.run(minute_ms);
      const [known] = cluster.findings().candidates;
      const newest = { tag: '1.0.2', digest: registry.push('1.0.2'), firstSeen_ms: cluster.now };
      const { index } = cluster.store;
      cluster.asked();
      const found = Array.from((await cluster.askNow()).values(), (findings) => findings.candidates);
      assert.deepEqual(found, [
        [newest, known],
        [newest, known],
      ]);
      assert.deepEqual([cluster.asked().length, cluster.store.index], [4, index]);
    });

    for (const [name, answer] of [
      ['wants a pause', async () => answerWith(429)],
      ['cannot be reached', () => Promise.reject(new Error('no answer'))],
    ] as const) {
      it(`end at the first request to a registry that ${name}`, async () => {
        registry.intercept = answer;
        for (const service of ['a', 'b', 'c']) cluster.follow(service, `a.test/${service}:1.0.0`);
        const failures = Array.from((await cluster.askNow()).values(), ({ failure }) => failure?.message);
        assert.match(failures[0]!, /^a.test /);
        assert.deepEqual([cluster.asked().length, failures], [1, Array(3).fill(failures[0])]);
      });
    }
  });
});
