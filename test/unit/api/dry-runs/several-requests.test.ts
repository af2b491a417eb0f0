import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { yieldToEventLoop } from '../../../../src/model/async/yield-to-event-loop.js';
import { ApiFixture, type FakeEngine, smallSpec } from '../../../helpers/api-fixture.js';

const ofStack = (name: string) => ({ Labels: { 'com.docker.stack.namespace': name } });
const create = (kind: string, Body: object) => ({ Method: 'POST', Path: `/${kind}s/create`, Body });

describe('a dry run of several requests', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    engine = await api.addEngine();
    const Description = { Hostname: 'large', Resources: { NanoCPUs: 1e9, MemoryBytes: 1e9 } };
    api.backend.initCluster().addNode({ ID: 'large', Description }, 'large');
  });
  afterEach(() => api.stop());

  const dryRun = (Requests: unknown, headers = {}, query = '') =>
    api.call('POST', `/shoal/dry-run${query}`, { Requests }, headers);
  const token = async (spec: object) => {
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name: 'ci', ...spec });
    return { Authorization: `Bearer ${body.Token}` };
  };

  it('lets each find what those before it made, and neither writes nor logs anything', async () => {
    const Secrets = [{ SecretID: 'key', SecretName: 'key', File: { Name: 'key', UID: '0', GID: '0', Mode: 0o444 } }];
    const TaskTemplate = { ContainerSpec: { Image: 'web', Secrets }, Networks: [{ Target: 'net' }] };
    const requests = [
      create('network', { Name: 'net', Driver: 'overlay', Attachable: true }),
      create('secret', { Name: 'key', Data: 'eA==' }),
      create('service', { Name: 'web', TaskTemplate }),
      { Method: 'POST', Path: '/services/web/update', Body: { Name: 'web', TaskTemplate, Labels: { a: 'b' } } },
    ];
    const { index } = api.backend.view;
    const { body } = await dryRun(requests);
    assert.deepEqual(body.Outcomes[3].Changes, [{ Field: 'Labels.a', Before: '', After: '"b"' }]);
    assert.deepEqual([body.Services[0].Name, body.Services[0].Preview.Tasks[0].Action], ['web', 'start']);
    assert.deepEqual((await dryRun(requests, {}, '?tasks=false')).body.Services, []);
    assert.deepEqual([api.backend.view.index, api.logged], [index, []]);
  });

  it('ends at the first refusal, with the status and message of the real request', async () => {
    const { body } = await dryRun([1, 2, 3].map(() => create('service', smallSpec('web'))));
    await api.call('POST', '/services/create', smallSpec('web'));
    const real = await api.call('POST', '/services/create', smallSpec('web'));
    assert.deepEqual([body.Outcomes.length, body.Refusal], [1, { Status: real.status, Message: real.body.message }]);
  });

  describe('of many services', () => {
    /** Each service's image is looked up once. */
    const onEachRequest = (call: () => void) => {
      const lookUp = async () => {
        call();
        return { found: [], silent: [] };
      };
      api.backend.images = { lookUp, keep: async () => {} };
    };
    /** So that no registry is waited for. */
    const Labels = { 'shoal.pull-policy': 'never' };
    const Requests = Array.from({ length: 200 }, (_, at) => create('service', { ...smallSpec(`web${at}`), Labels }));

    it('lets the manager do its other work between two requests', async () => {
      let [tried, triedInOneTurn] = [0, 0];
      onEachRequest(() => {
        if (tried++ === 0) setImmediate(() => (triedInOneTurn = tried));
      });
      await dryRun(Requests.slice(0, 5), {}, '?tasks=false');
      assert.deepEqual([tried, triedInOneTurn], [5, 1]);
    });

    it('ends when its client has gone', async () => {
      let tried = 0;
      const headers = { 'Content-Type': 'application/json' };
      const call = request({ socketPath: api.socket, method: 'POST', path: '/shoal/dry-run?tasks=false', headers });
      onEachRequest(() => {
        if (tried++ === 0) call.destroy();
      });
      await once(call.end(JSON.stringify({ Requests })), 'error');
      for (const _ of Requests) await yieldToEventLoop();
      assert.ok(tried < Requests.length / 2, `${tried} requests were tried`);
    });
  });

  it('takes no request that would reach further than the copy', async () => {
    const wrong = [
      { Method: 'POST', Path: '/containers/create' },
      { Method: 'DELETE', Path: '/networks/bridge' },
      { Method: 'POST', Path: '/services/create?dryRun=1' },
      {},
      7,
    ];
    for (const request of wrong) assert.equal((await dryRun([request])).status, 400, JSON.stringify(request));
    assert.equal((await dryRun('all')).status, 400);
    assert.equal((await dryRun([create('network', { Name: 'local', Driver: 'bridge' })])).body.Refusal.Status, 403);
    assert.deepEqual(engine.requestsWithoutPings, []);
  });

  it('is not for viewers, who may ask whether the daemon has it', async () => {
    const headers = await token({ Role: 'view' });
    assert.equal((await dryRun([], headers)).status, 403);
    assert.deepEqual((await api.call('GET', '/shoal/dry-run', undefined, headers)).body, { MaxBytes: 32 * 2 ** 20 });
  });

  it('counts the room that other stacks take for a limited token, and neither shows nor changes them', async () => {
    const TaskTemplate = { ContainerSpec: { Image: 'web' }, Resources: { Reservations: { MemoryBytes: 6e8 } } };
    await api.call('POST', '/services/create', { Name: 'bank_web', TaskTemplate, ...ofStack('bank') });
    const { ID: ServiceID, SpecVersion, Spec } = api.backend.view.byName('Service', 'bank_web')!;
    const running = { DesiredState: 'running', Status: { State: 'running' } };
    api.backend.addTask({
      ID: 'task',
      ServiceID,
      SpecVersion,
      Slot: 1,
      NodeID: 'large',
      Spec: Spec!.TaskTemplate,
      ...running,
    });
    const headers = await token({ Role: 'operate', Stack: 'shop' });
    const { body, text } = await dryRun(
      [create('service', { Name: 'shop_web', TaskTemplate, ...ofStack('shop') })],
      headers,
    );
    assert.equal(body.Services[0].Preview.Tasks[0].Action, 'wait');
    assert.doesNotMatch(text, /bank/);
    assert.equal((await dryRun([{ Method: 'DELETE', Path: '/services/bank_web' }], headers)).body.Refusal.Status, 404);
    assert.equal((await dryRun([create('service', smallSpec('other'))], headers)).body.Refusal.Status, 403);
  });
});
