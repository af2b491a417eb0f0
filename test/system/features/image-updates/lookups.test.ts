import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { NamedImage } from '../../../../src/manager/images/choose-image.js';
import type { Problem } from '../../../../src/model/status/report.js';
import { eventually } from '../../../helpers/eventually.js';
import { answerWith, digestNamed, FakeRegistries } from '../../../helpers/image-updates/fake-registries.js';
import { app, FollowingCluster } from '../../../helpers/image-updates/following-cluster.js';
import { settled } from '../../../helpers/manual-clock.js';

const image = `${app}:latest`;
const limited = [429, 'toomanyrequests: slow down'] as const;
const denied = [403, 'denied: requested access to the resource is denied'] as const;
const offline = [500, 'Get "https://registry.test/v2/": dial tcp: no such host'] as const;

describe('lookups of an image’s tag', () => {
  let cluster: FollowingCluster;
  let registry: FakeRegistries;
  let found: NamedImage[];
  let failure: readonly [status: number, message: string] | undefined;
  let delay_ms: number;
  /** Through the engine. */
  let lookups: number;

  beforeEach(async () => {
    [registry, found, failure, delay_ms, lookups] = [new FakeRegistries(), [], undefined, 0, 0];
    registry.intercept = () => failure && answerWith(failure[0]);
    const images = { lookUp: async () => ({ found, silent: [] }), keep: async () => {} };
    cluster = await new FollowingCluster(1, { images, askWeb: registry.ask }).start();
    cluster.api.backend.images = images;
    const { handle } = cluster.engine;
    cluster.engine.handle = (request, response) => {
      const name = /^\/distribution\/[^:@]*[:@](.*)\/json/.exec(request.url ?? '')?.[1];
      if (name === undefined) return handle(request, response);
      lookups++;
      const digest = registry.tags.get(name);
      const [status, message] = failure ?? (digest ? [200] : [404, 'manifest unknown']);
      const respond = () =>
        response.writeHead(status).end(JSON.stringify(message ? { message } : { Descriptor: { digest } }));
      if (delay_ms > 0) cluster.clock.after(delay_ms, respond);
      else respond();
    };
    push('one');
  });
  afterEach(() => cluster.api.stop());

  function push(build: string): void {
    cluster.push('latest', build);
    registry.push(registry.push('latest', build), build);
  }
  function putOnNode(build: string, origin: NamedImage['origin']): void {
    const [key, digest, namedAt_ms] = [digestNamed(`key ${build}`), digestNamed(build), cluster.clock.now()];
    found = [{ nodeID: 'second', key, platform: 'linux/amd64', origin, digest, namedAt_ms, isCopy: false }];
    cluster.clock.skip(1);
  }
  const create = (flags = '--no-resolve-image', name = image) =>
    cluster.run(`service create -d --name web ${flags} ${name}`);
  const force = () => cluster.run('service update -d --force web');
  async function problem(): Promise<Problem | undefined> {
    const { Problems } = JSON.parse((await cluster.shoal('status --format json')).out) as { Problems: Problem[] };
    return Problems.find(({ Code }) => Code === 'image-fallback');
  }
  const followAdvice = async () => cluster.run(`${(await problem())!.Command.replace('shoal ', '')} -d`);
  /** With time for the leader's lookups, and what follows from them. */
  async function passHours(hours: number): Promise<void> {
    cluster.clock.skip(hours * 3_600_000);
    for (let round = 0; round < 4; round++) {
      cluster.live(1);
      await settled();
    }
  }
  /** The command must end when its lookup has taken this long. */
  async function forceWithin(time_ms: number): Promise<string> {
    const before = lookups;
    const output = force();
    await eventually(() => lookups > before);
    await cluster.clock.advance(time_ms);
    return output;
  }

  it('wait for a slow registry', async () => {
    await create();
    push('two');
    delay_ms = 14_000;
    assert.deepEqual([await forceWithin(14_000), cluster.build], ['web\n', 'two']);
  });

  it('wait long only once for a registry that is gone, and again when it is back', async () => {
    await create();
    push('two');
    delay_ms = 1e9;
    assert.match(await forceWithin(15_000), /did not respond within 15000 ms.*may be outdated/);
    delay_ms = 4_000;
    assert.match(await forceWithin(3_000), /did not respond within 3000 ms/);
    await cluster.clock.advance(1_000);
    await problem();
    assert.deepEqual([await forceWithin(4_000), cluster.build], ['web\n', 'two']);
  });

  for (const refusal of [limited, denied, offline, [404, 'manifest unknown'] as const]) {
    it(`warn after status ${refusal[0]}, and status suggests the command that brings the new image`, async () => {
      await create();
      push('two');
      failure = refusal;
      for (const flags of ['--force', '--env-add A=1', `--image ${image}`]) {
        const output = await cluster.run(`service update -d ${flags} web`);
        assert.ok(
          output.includes(`(${refusal[1]}): using ${digestNamed('one').slice(7, 19)}, which may be outdated`),
          output,
        );
      }
      await passHours(1);
      assert.match((await problem())!.Message, /web may have an outdated image/);
      failure = undefined;
      await passHours(1);
      await passHours(48);
      assert.match((await problem())!.Message, /did not get the current image/);
      assert.equal(cluster.build, 'one');
      await followAdvice();
      assert.deepEqual([cluster.started.at(-1), await problem()], ['two', undefined]);
    });
  }

  for (const [when, end] of Object.entries({
    'the registry confirms the image': () => {
      failure = undefined;
      return passHours(1);
    },
    'a day has passed': () => passHours(24),
    'the service must not pull': () => cluster.run('service update -d --pull never web'),
    'the service has another image': () => cluster.run(`service update -d --image other@${digestNamed('x')} web`),
  })) {
    it(`that failed are no problem once ${when}`, async () => {
      await create();
      failure = offline;
      await force();
      assert.ok(await problem());
      await end();
      assert.equal(await problem(), undefined);
    });
  }

  it('that fail do not lead from the digest in a name back to an earlier pull', async () => {
    putOnNode('one', 'pulled');
    push('two');
    await create('');
    failure = limited;
    assert.match(await cluster.run(`service update -d --image ${image} web`), /may be outdated/);
    assert.equal(cluster.build, 'two');
  });

  it('that fail do not stop a service from following its image', async () => {
    putOnNode('one', 'unknown');
    failure = limited;
    assert.match(await create('--image-follow digest'), /using the image on node node2, which may be outdated/);
    failure = undefined;
    push('two');
    await passHours(1);
    assert.deepEqual([cluster.build, await problem()], ['two', undefined]);
  });

  it('that fail for days do not make a pulled image count as built', async () => {
    putOnNode('one', 'unknown');
    failure = limited;
    await create('--image-follow digest');
    await passHours(48);
    assert.doesNotMatch(await cluster.run('service inspect web'), /was built/);
    failure = undefined;
    push('two');
    Object.assign(cluster.api.backend.manager()!, { outside: { askWeb: registry.ask } });
    assert.match((await cluster.shoal('service outdated')).out, new RegExp(digestNamed('two').slice(7, 19)));
    await passHours(2);
    assert.equal(cluster.build, 'two');
  });

  it('say nothing of local builds, with or without internet access', async () => {
    putOnNode('own', 'local');
    await create('', 'app');
    assert.equal(lookups, 0);
    putOnNode('rebuilt', 'unknown');
    for (failure of [offline, denied]) assert.deepEqual([await force(), await problem()], ['web\n', undefined]);
  });

  it('are one for each image of an unchanged stack, whose deployment says what it keeps if that fails', async () => {
    putOnNode('one', 'unknown');
    push('two');
    const file = `${cluster.api.folder}/compose.yml`;
    writeFileSync(file, `services: {a: {image: "${image}"}, b: {image: "${image}"}}`);
    const deploy = () => cluster.run(`stack deploy -d -c ${file} shop`);
    await deploy();
    lookups = 0;
    await deploy();
    assert.equal(lookups, 1);
    failure = limited;
    assert.match(await deploy(), /slow down\): shop_a keeps sha256:\w{12}, which may be outdated\n.*shop_b keeps/);
    assert.deepEqual(cluster.started, ['two', 'two']);
  });

  describe('for scheduled runs', () => {
    const current = '--schedule @hourly --schedule-image current';
    const cronjob =
      '--replicas 0 --restart-condition none -l swarm.cronjob.enable=true -l swarm.cronjob.schedule=@hourly';

    for (const [flags, second] of [
      ['--schedule @hourly', 'one'],
      [current, 'two'],
      [`${cronjob} --schedule-image current`, 'two'],
    ]) {
      it(`lead to image ${second} after a push, with ${flags}`, async () => {
        await create(flags);
        await passHours(1);
        push('two');
        await passHours(1);
        assert.deepEqual(cluster.started, ['one', second]);
      });
    }

    it('are no change by hand in the history of a stack', async () => {
      const file = `${cluster.api.folder}/compose.yml`;
      const labels = '{shoal.schedule: "@hourly", shoal.schedule.image: current}';
      writeFileSync(file, `services: {web: {image: "${image}", deploy: {labels: ${labels}}}}`);
      await cluster.run(`stack deploy -d -c ${file} shop`);
      push('two');
      await passHours(1);
      assert.deepEqual([cluster.started, (await cluster.shoal('stack history shop')).err], [['two'], '']);
    });

    it('find a push for a run by hand, and a new build on a node', async () => {
      await create(current);
      push('two');
      await cluster.run('service run -d web');
      await passHours(0);
      assert.deepEqual(cluster.started, ['two']);
      putOnNode('own', 'local');
      await passHours(1);
      const keys = [...cluster.store.list('Task')].flatMap(({ Spec }) => Spec!.ImagePin!.Images.map(({ Key }) => Key));
      assert.deepEqual([keys, registry.take()], [[found[0]!.key], []]);
    });

    it('that fail leave no run out, and status suggests a command that starts none', async () => {
      await create(current);
      push('two');
      failure = limited;
      await passHours(1);
      failure = undefined;
      await followAdvice();
      assert.deepEqual([cluster.started, cluster.build, await problem()], [['one'], 'two', undefined]);
    });

    it('send no request until the Retry-After of a registry has passed', async () => {
      await create(current);
      push('two');
      registry.intercept = () =>
        registry.requests.length === 1 ? answerWith(429, { 'retry-after': '5400' }) : undefined;
      for (const _ of [1, 2, 3]) await passHours(1);
      assert.deepEqual([cluster.started, await problem()], [['one', 'one', 'two'], undefined]);
    });

    it('are refused without a tag, and beside --image-follow', async () => {
      const errorOf = async (words: string) => (await cluster.shoal(`service create -d ${current} ${words}`)).err;
      assert.match(await errorOf(`${app}@${digestNamed('one')}`), /needs an image that is named with a tag/);
      assert.match(await errorOf(`--image-follow digest ${image}`), /cannot be current together with/);
    });
  });
});
