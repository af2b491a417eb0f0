import assert from 'node:assert/strict';
import { AutoscalingController } from '../../../../src/features/autoscaling/controller.js';
import { noLoad } from '../../../../src/manager/usage/service-load.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';

const specWith = (options: Record<string, string>, more: object = {}) => ({
  ...smallSpec('web'),
  Labels: Object.fromEntries(Object.entries(options).map(([name, value]) => [`shoal.scale.${name}`, value])),
  EndpointSpec: { Ports: [{ TargetPort: 80 }] },
  ...more,
});
const usual = { min: '2', max: '9', requests: '10' };
const withReplicas = (Replicas: number) => ({ Mode: { Replicated: { Replicas } } });
const limited = { TaskTemplate: { ContainerSpec: { Image: 'web' }, Resources: { Limits: { NanoCPUs: 1e9 } } } };

describe('an autoscaled service, through the API', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());
  const create = (spec = specWith(usual)) => api.call('POST', '/services/create', spec);
  const shown = async () => (await api.call('GET', '/services/web')).body;
  const replicas = async () => (await shown()).Spec.Mode.Replicated.Replicas;
  const update = async (spec: object, query = '') =>
    api.call('POST', `/services/web/update?version=${(await shown()).Version.Index}${query}`, spec);
  const autoscale = (requestsPerSecond: number) => {
    const controller = new AutoscalingController({ of: () => ({ ...noLoad, requestsPerSecond }) });
    for (const one of controller.plan(api.backend.view, Date.now()).transactions) api.backend.commit(one);
  };

  it('begins within its range, and shows why its replicas changed', async () => {
    await create();
    assert.equal(await replicas(), 2);
    autoscale(500);
    const { ScaleStatus, BackgroundWrites } = await shown();
    const { State, Changes } = ScaleStatus;
    assert.deepEqual([State, Changes[0].From, Changes[0].To, BackgroundWrites], ['at-maximum', 2, 9, undefined]);
    assert.match(Changes[0].Reason, /^500 requests per second, with a target of 10/);
  });

  it('keeps its replicas in updates and rollbacks, as far as the new range allows', async () => {
    await create();
    autoscale(50);
    assert.equal((await update(specWith(usual))).body.Warnings, null);
    assert.match((await update(specWith(usual, withReplicas(3)))).body.Warnings[0], /web is scaled to 5, not 3/);
    assert.equal(await replicas(), 5);
    await update(specWith({ ...usual, max: '4' }));
    assert.equal(await replicas(), 4);
    await update(specWith(usual), '&rollback=previous');
    assert.equal(await replicas(), 4);
  });

  it('takes the given replicas once the labels are gone, and keeps them when they return', async () => {
    await create();
    autoscale(50);
    await update(specWith({}, withReplicas(7)));
    assert.equal((await shown()).ScaleStatus, undefined);
    await update(specWith(usual));
    assert.equal(await replicas(), 7);
  });

  it('accepts an update that has missed only autoscaling, and none that has missed another update', async () => {
    await create();
    const { Version } = await shown();
    const late = async () =>
      (await api.call('POST', `/services/web/update?version=${Version.Index}`, specWith(usual))).body;
    autoscale(40);
    autoscale(60);
    assert.deepEqual(await late(), { Warnings: null });
    assert.match((await late()).message, /out of sequence/);
    autoscale(80);
    assert.match((await late()).message, /out of sequence/);
  });

  describe('with canaries', () => {
    beforeEach(async () => {
      await create();
      await update(specWith(usual));
      const service = api.backend.view.byName('Service', 'web')!;
      const CanaryStatus = {
        State: 'observing' as const,
        StableSpec: limited.TaskTemplate,
        SpecVersion: service.SpecVersion,
      };
      api.backend.commit({ Operations: [{ Action: 'update', Service: { ...service, CanaryStatus } }] });
    });

    it('keeps its replicas for a rollback, whatever a further deployment asks for', async () => {
      autoscale(80);
      await update(specWith(usual, withReplicas(2)));
      assert.equal((await shown()).PreviousSpec.Mode.Replicated.Replicas, 8);
    });

    it('is promoted by a client that has missed only autoscaling, and does not show the stable spec', async () => {
      const { Version, CanaryStatus } = await shown();
      assert.equal(CanaryStatus.StableSpec, undefined);
      autoscale(80);
      await api.call('POST', `/shoal/services/web/promote?version=${Version.Index}`);
      assert.deepEqual([(await shown()).CanaryStatus.State, await replicas()], ['promoted', 8]);
    });
  });

  const wrong: [Record<string, string>, RegExp, object?][] = [
    [{ maximum: '3' }, /maximum"\]: is not known; expected one of shoal.scale.min, /],
    [{ cpu: '1' }, /cpu"\]: has no effect without the label shoal.scale.max/],
    [{ max: '3' }, /max"\]: needs a target; expected one of/],
    [{ ...usual, max: '0' }, /max"\]: "0" is not valid; expected a whole number, 1 or more/],
    [{ ...usual, max: '100001' }, /max"\]: 100001 is not from 1 to 100000/],
    [{ ...usual, min: '' }, /min"\]: "" is not valid/],
    [{ ...usual, min: '10' }, /min"\]: 10 is more than shoal.scale.max; expected 0 to 9/],
    [{ ...usual, requests: '50%' }, /requests"\]: "50%" is not valid; expected requests per second/],
    [{ ...usual, memory: '70' }, /memory"\]: "70" is not valid; expected a size/],
    [{ ...usual, 'down-delay': '5' }, /down-delay"\]: "5" is not valid; expected a duration/],
    [{ ...usual, cpu: '70%' }, /cpu"\]: "70%" needs a reservation or a limit/],
    [{ ...usual, cpu: '95%' }, /cpu"\]: "95%" would never add a replica/, limited],
    [usual, /max"\]: needs the mode replicated/, { Mode: { Global: {} } }],
    [{ min: '0', max: '1' }, /min"\]: needs clients that connect through the load balancer/, { EndpointSpec: {} }],
  ];
  it('refuses a wrong label by name, with what is allowed', async () => {
    for (const [options, message, more] of wrong) {
      const { status, body } = await create(specWith(options, more));
      assert.equal(status, 400, String(message));
      assert.match(body.message, message);
    }
    assert.equal((await create(specWith({ max: '3', cpu: '90%' }, limited))).status, 201);
  });
});
