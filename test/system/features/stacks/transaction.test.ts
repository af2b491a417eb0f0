import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { eventsOfCommit } from '../../../../src/manager/event-store/cluster-events.js';
import { yieldToEventLoop } from '../../../../src/model/async/yield-to-event-loop.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { ClusterEvent } from '../../../../src/model/events/cluster-event.js';
import type { OperationInit, TransactionInit } from '../../../../src/model/types.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const ofStack = (name = 'shop') => ({ Labels: { 'com.docker.stack.namespace': name } });
const service = (name: string, Image = 'web:1', more: object = {}) => ({
  Spec: { Name: `shop_${name}`, ...ofStack(), TaskTemplate: { ContainerSpec: { Image }, ...more } },
});

/** A limited token deploys only images that exist. */
const loaded = {
  nodeID: 'large',
  key: 'sha256:1',
  platform: 'linux/amd64',
  origin: 'local',
  digest: '',
  namedAt_ms: 1,
  isCopy: false,
} as const;

describe('the deployment of a stack', () => {
  let api: ApiFixture;
  /** Image names that the nodes were asked about. */
  let lookUps: string[];
  let onLookUp: () => void;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    await api.addEmptyEngine();
    const Description = { Hostname: 'large', Resources: { NanoCPUs: 1e9, MemoryBytes: 1e9 } };
    api.backend.initCluster().addNode({ ID: 'large', Description }, 'large');
    [lookUps, onLookUp] = [[], () => {}];
    const lookUp = async (image: string) => {
      lookUps.push(image);
      onLookUp();
      return { found: image === 'web:latest' ? [loaded] : [], silent: [] };
    };
    api.backend.images = { lookUp, keep: async () => {} };
  });
  afterEach(() => api.stop());

  const deploy = (body: object, headers = {}, query = '') =>
    api.call('POST', `/shoal/stacks/shop/deploy${query}`, body, headers);
  const token = async (spec: { Name: string; Role: string; Stack?: string }) => {
    const { body } = await api.call('POST', '/shoal/tokens/create', spec);
    return { Authorization: `Bearer ${body.Token}` };
  };
  const stored = (name: string) => api.backend.view.byName('Service', `shop_${name}`)!;
  const images = () =>
    [...api.backend.view.list('Service')].map(({ Spec }) => Spec?.TaskTemplate?.ContainerSpec?.Image);
  /** Another writer comes first, so many times. */
  const interfere = (times: number, operations: () => OperationInit[]) => {
    api.backend.beforePropose = () => times-- > 0 && api.backend.commit({ Operations: operations() });
  };
  const Secrets = [{ SecretID: 'shop_key', SecretName: 'shop_key', File: { Name: 'key', UID: '0', GID: '0' } }];
  const whole = (version: number) => ({
    Networks: [{ Name: 'shop_net', ...ofStack() }],
    Secrets: [{ Name: 'shop_key', Data: Buffer.from(`v${version}`).toString('base64'), ...ofStack() }],
    Services: ['a', 'b'].map((name) =>
      service(name, '', { ContainerSpec: { Image: `web:${version}`, Secrets }, Networks: [{ Target: 'shop_net' }] }),
    ),
  });

  it('is one entry, with an event for each object and one line in the log; its dry run is none', async () => {
    const { index } = api.backend.view;
    const { body } = await deploy(whole(1), {}, '?dryRun=true');
    assert.deepEqual([body.Steps[2].Preview.Tasks[0].Action, api.backend.view.index, api.logged], ['start', index, []]);
    const events: ClusterEvent[] = [];
    api.backend.proposer.store.watch((commit) => events.push(...eventsOfCommit(commit, 0)));
    await deploy(whole(1));
    assert.deepEqual([api.backend.view.index, api.logged.length], [index + 1, 1]);
    assert.deepEqual(
      events.map(({ Action, Actor: { Attributes } }) => `${Attributes['actor.name']} ${Action} ${Attributes.name}`),
      [...['net', 'key', 'a', 'b'].map((name) => `node1 create shop_${name}`), 'node1 deploy shop'],
    );
  });

  it('warns once of each node that does not answer, also in a dry run and after a lost race', async () => {
    const lookUp = async (image: string) => ({ found: [], silent: image === 'db:1' ? ['large', 'small'] : ['large'] });
    api.backend.images = { lookUp, keep: async () => {} };
    const Services = [service('a'), service('b'), service('c', 'db:1')];
    const Spec = { ...Services[2]!.Spec, TaskTemplate: { ContainerSpec: { Image: 'db:0' } } };
    interfere(1, () => [{ Action: 'create', Service: { ID: 'first', Spec } }]);
    for (const query of ['?dryRun=true', '']) {
      const { body } = await deploy({ Services }, {}, query);
      assert.deepEqual(
        body.Steps.flatMap(({ Warnings = [] }) => Warnings),
        [
          'node large did not respond: if it has a newer image web:1, db:1, that image is not used',
          'node small did not respond: if it has a newer image db:1, that image is not used',
        ],
      );
    }
    assert.equal(stored('c').ID, 'first');
  });

  it('is refused as a single request would be, with the object, and changes nothing', async () => {
    const { index } = api.backend.view;
    const wrong = service('c', 'web:1', { Networks: [{ Target: 'none-such' }] });
    const single = await api.call('POST', '/services/create', wrong.Spec);
    const { status, body } = await deploy({ ...whole(1), Services: [...whole(1).Services, wrong] });
    assert.deepEqual(
      [status, body.message],
      [single.status, `failed to create service shop_c: ${single.body.message}`],
    );
    const refusals: [object, RegExp][] = [
      [{ Services: 'all' }, /^Services: must be an array/],
      [{ Services: [{}] }, /^Services\[0\]: must have a name/],
      [{ Services: [{ Spec: { Name: 'a', ...ofStack() } }] }, /^failed to create service a: .*TaskTemplate/],
      [{ Services: [service('a'), service('a')] }, /^Services\[1\]: "shop_a" is listed twice/],
      [{ Secrets: [{ Name: 'key', ...ofStack('bank') }] }, /^Secrets\[0\]: must have the label .*=shop/],
      [{ Networks: [{ Name: 'net', Driver: 'weave', ...ofStack() }] }, /net cannot be used with services/],
      [{ ...whole(1), User: 'a\nb' }, /^User: must be a line/],
    ];
    for (const [request, reason] of refusals) assert.match((await deploy(request)).body.message, reason);
    assert.equal(api.backend.view.index, index);
  });

  it('decides again after another writer, and asks about each image once', async () => {
    await deploy(whole(1));
    interfere(5, () => {
      const { Spec, ...b } = stored('b');
      const TaskTemplate = { ...Spec!.TaskTemplate, ForceUpdate: Spec!.TaskTemplate!.ForceUpdate + 1 };
      return [{ Action: 'update', Service: { ...b, Spec: { ...Spec, TaskTemplate } } }];
    });
    assert.equal((await deploy(whole(2))).body.Number, 2);
    assert.deepEqual([images(), stored('b').Spec?.TaskTemplate?.ForceUpdate], [['web:2', 'web:2'], 5]);
    assert.deepEqual(lookUps, ['web:1', 'web:2']);
  });

  it('decides again about a service that needed no change, and gives up beside a writer that always wins', async () => {
    await deploy({ Services: [service('a'), service('b')] });
    const changeB = () => [{ Action: 'update', Service: { ...stored('b'), ...service('b', 'other:1') } }];
    interfere(1, changeB);
    await deploy({ Services: [service('a', 'web:2'), service('b')] });
    assert.deepEqual(images(), ['web:2', 'web:1']);
    interfere(Number.POSITIVE_INFINITY, changeB);
    const { status, body } = await deploy({ Services: [service('a', 'web:3'), service('b')] });
    assert.deepEqual([status, images()[0]], [409, 'web:2']);
    assert.match(body.message, /^stack shop was not deployed: it was changed concurrently 30 times/);
  });

  it('takes the network that has replaced another meanwhile, and another subnet if its own was taken', async () => {
    const { body } = await api.call('POST', '/networks/create', { Name: 'outer', Driver: 'overlay' });
    const outer = api.backend.view.get('Network', body.Id)!;
    const IPAMOptions = { Configs: [{ Subnet: '10.0.1.0/24', Gateway: '10.0.1.1' }] }; // the next one
    interfere(1, () => [
      { Action: 'remove', Kind: 'Network', ID: outer.ID },
      { Action: 'create', Network: { ...outer, ID: 'successor', IPAMOptions } },
    ]);
    const Networks = [{ Target: 'outer' }, { Target: 'shop_net' }];
    await deploy({ Networks: whole(1).Networks, Services: [service('a', 'web:1', { Networks })] });
    const own = api.backend.view.byName('Network', 'shop_net')!;
    assert.deepEqual(
      stored('a').Spec?.TaskTemplate?.Networks.map(({ Target }) => Target),
      ['successor', own.ID],
    );
    assert.notEqual(own.IPAMOptions?.Configs[0]?.Subnet, IPAMOptions.Configs[0]!.Subnet);
  });

  it('is applied once if it is sent again, also after a later one, and so is a rollback', async () => {
    const first = await deploy({ ...whole(1), RequestID: 'first' });
    await deploy(whole(2));
    assert.deepEqual((await deploy({ ...whole(1), RequestID: 'first' })).body, first.body);
    assert.deepEqual(images(), ['web:2', 'web:2']);
    for (const _ of [1, 2]) await api.call('POST', '/shoal/stacks/shop/rollback', { RequestID: 'back' });
    assert.deepEqual([images(), api.backend.view.count('Deployment')], [['web:1', 'web:1'], 3]);
  });

  it('makes the changes of the dry run whose fingerprint it has, or none; and so does a rollback', async () => {
    const agreeTo = async (path: string, body: object) => {
      const { Fingerprint } = (await api.call('POST', `/shoal/stacks/shop/${path}?dryRun=true`, body)).body;
      return () => api.call('POST', `/shoal/stacks/shop/${path}`, { ...body, Fingerprint, RequestID: Fingerprint });
    };
    for (const version of [1, 2]) assert.equal((await (await agreeTo('deploy', whole(version)))()).status, 200);
    for (const [path, body] of Object.entries({ deploy: whole(3), rollback: {} })) {
      const send = await agreeTo(path, body);
      const before = stored('a');
      const Spec = { ...before.Spec, Labels: { ...before.Spec!.Labels, [path]: 'of somebody else' } };
      interfere(1, () => [{ Action: 'update', ID: before.ID, Service: { ...before, Spec } }]);
      const { status, body: answer } = await send();
      assert.deepEqual([status, answer.code, images()], [409, 'conflict', ['web:2', 'web:2']]);
    }
    const send = await agreeTo('rollback', {});
    for (const _ of ['first', 'again']) assert.deepEqual([(await send()).status, images()], [200, ['web:1', 'web:1']]);
  });

  describe('by the client', () => {
    const run = (text = 'services: {web: {image: web}}') =>
      cli({ host: `unix://${api.socket}` }, ['stack', 'deploy', '-d', '--resolve-image=never', '-c', '-', 'shop'], {
        input: text,
      });
    const loseLeader = (act: (transaction: TransactionInit) => void) => {
      api.backend.proposer.propose = async (transaction) => {
        act(transaction);
        throw new ShoalError('unavailable', 'outcome unknown');
      };
    };

    it('is reported as applied if only the confirmation was lost', async () => {
      loseLeader((transaction) => api.backend.commit(transaction));
      const { code, out, err } = await run();
      assert.deepEqual([code, out], [0, 'Creating network shop_default\nCreating service shop_web\n']);
      assert.match(err, /outcome unknown\nRetrying to find out/);
      assert.equal(api.backend.view.count('Deployment'), 1);
    });

    it('ends after a minute with how to find out', async () => {
      loseLeader(() => {});
      const { code, out, err } = await run();
      assert.deepEqual([code, out], [1, '']);
      assert.match(
        err,
        /The deployment was applied either completely or not at all: "shoal stack history shop" shows which/,
      );
    });

    for (const [outcome, history] of [
      ['applied', /^1 .*web/m],
      ['lost', /stack shop has no deployment history/],
    ] as const) {
      it(`is found to be ${outcome} by the command that is suggested without a leader`, async () => {
        let proposed: TransactionInit | undefined;
        loseLeader((transaction) => (proposed ??= transaction));
        const words = argumentsIn((await run()).err, 'stack history');
        if (outcome === 'applied') api.backend.commit(proposed!);
        const { out, err } = await cli({ host: `unix://${api.socket}` }, words);
        assert.match(out + err, history);
      });
    }
  });

  it('is refused above its size, before it is read, and in the dry run if only the entry would be too large', async () => {
    const declared = await deploy({}, { 'Content-Length': 17 * 2 ** 20 });
    assert.match(declared.body.message, /^the deployment of stack shop has 17 MiB, above the limit of 16 MiB: create/);
    const configs = (text: string) => ({
      Configs: [...'abcdefghi'].map((Name) => ({ Name, Data: text.repeat(1_300_000), ...ofStack() })),
    });
    assert.equal((await deploy(configs('A'))).status, 200);
    assert.match((await deploy(configs('B'), {}, '?dryRun=true')).body.message, /has 16.8 MiB, above the limit/);
  });

  describe('of many services', () => {
    const Services = Array.from({ length: 200 }, (_, at) => service(`web${at}`, `web:${at}`));

    it('ends when its client has gone', async () => {
      const headers = { 'Content-Type': 'application/json' };
      const call = request({ socketPath: api.socket, method: 'POST', path: '/shoal/stacks/shop/deploy', headers });
      onLookUp = () => call.destroy();
      await once(call.end(JSON.stringify({ Services })), 'error');
      for (const _ of [...Services, ...Services]) await yieldToEventLoop();
      assert.ok(lookUps.length < 10, `${lookUps.length} services were tried`);
      assert.deepEqual(images(), []);
    });

    it('lets the manager do its other work between two of them', async () => {
      const turns = new Set<number>();
      let turn = 0;
      onLookUp = () => {
        turns.add(turn);
        setImmediate(() => turn++);
      };
      await deploy({
        Services: Services.slice(0, 5).map(({ Spec }) => ({
          Spec: { ...Spec, Labels: { ...Spec.Labels, 'shoal.pull-policy': 'never' } },
        })),
      });
      assert.equal(turns.size, 5);
    });
  });

  it('needs the rights of its single requests, and is recorded for its token', async () => {
    const viewer = await token({ Name: 'eye', Role: 'view' });
    const own = await token({ Name: 'ci', Role: 'operate', Stack: 'shop' });
    const other = await token({ Name: 'teller', Role: 'operate', Stack: 'bank' });
    const mounting = service('a', '', {
      ContainerSpec: { Image: 'web', Mounts: [{ Type: 'bind', Source: '/', Target: '/host' }] },
    });
    assert.equal((await deploy(whole(1), viewer)).status, 403);
    assert.equal((await deploy(whole(1), other)).status, 403);
    assert.equal((await deploy({ Services: [mounting] }, own)).status, 403);
    await deploy({ Services: [mounting] });
    for (const version of [1, 2]) assert.equal((await deploy(whole(version), own)).status, 200);
    const history = async (headers: object) =>
      (await api.call('GET', '/shoal/stacks/shop/history', undefined, { ...headers })).body;
    const { Deployments, ChangedServices } = await history(viewer);
    assert.deepEqual([Deployments[2].Author, ChangedServices], [{ Kind: 'token', Name: 'ci' }, []]);
    assert.deepEqual((await history(other)).Deployments, []);
    const rollBack = async (To: number, headers: object) =>
      (await api.call('POST', '/shoal/stacks/shop/rollback', { To }, { ...headers })).status;
    assert.deepEqual(
      [await rollBack(2, viewer), await rollBack(2, other), await rollBack(1, own), await rollBack(2, own)],
      [403, 404, 403, 200],
    );
  });

  it('counts the room that other stacks take for a limited token, and does not show them', async () => {
    const Resources = { Reservations: { MemoryBytes: 6e8 } };
    const TaskTemplate = { ContainerSpec: { Image: 'web' }, Resources };
    const EndpointSpec = { Ports: [{ PublishedPort: 80, TargetPort: 80 }] };
    await api.call('POST', '/services/create', { Name: 'bank_web', TaskTemplate, EndpointSpec, ...ofStack('bank') });
    const { ID: ServiceID, SpecVersion, Spec } = api.backend.view.byName('Service', 'bank_web')!;
    const running = { DesiredState: 'running', Status: { State: 'running' } } as const;
    api.backend.addTask({
      ID: 'task',
      ServiceID,
      SpecVersion,
      Slot: 1,
      NodeID: 'large',
      Spec: Spec!.TaskTemplate,
      ...running,
    });
    const headers = await token({ Name: 'ci', Role: 'operate', Stack: 'shop' });
    const web = service('web', 'web', { Resources });
    const { body, text } = await deploy({ Services: [web] }, headers, '?dryRun=true');
    assert.equal(body.Steps[0].Preview.Tasks[0].Action, 'wait');
    const refused = await deploy({ Services: [{ Spec: { ...web.Spec, EndpointSpec } }] }, headers);
    assert.match(refused.text, /port '80' is already in use by another stack/);
    assert.doesNotMatch(text + refused.text, /bank/);
  });

  it('tells a limited token that its task made room, and not for whom', async () => {
    const Resources = { Reservations: { MemoryBytes: 6e8 } };
    const headers = await token({ Name: 'ci', Role: 'operate', Stack: 'shop' });
    const stack = { Services: [service('web', 'web', { Resources })] };
    await deploy(stack, headers);
    const world = new ReconcileHarness();
    await world.store.restore(api.backend.view.index, api.backend.proposer.store.snapshot());
    world.settle();
    const Labels = { ...ofStack('bank').Labels, 'shoal.priority': '10' };
    world.create('bank_db', 1, { Labels, TaskTemplate: { Resources } });
    const answers = async (by: Record<string, string>) => {
      await api.backend.proposer.store.restore(world.store.index, world.store.snapshot());
      const more = { Services: [{ Spec: { ...stack.Services[0]!.Spec, Mode: { Replicated: { Replicas: 2 } } } }] };
      const calls = ['/tasks', '/shoal/status', '/shoal/rollouts?stack=shop'].map((path) =>
        api.call('GET', path, undefined, by),
      );
      return (await Promise.all([deploy(more, by, '?dryRun=true'), ...calls])).map(({ text }) => text);
    };
    assert.doesNotMatch((await answers(headers)).join(), /bank/); // about to happen
    world.settle();
    for (const text of await answers({})) assert.match(text, /made room for bank_db, /);
    for (const text of await answers(headers)) {
      assert.match(text, /made room for another service, /);
      assert.doesNotMatch(text, /bank/);
    }
  });
});
