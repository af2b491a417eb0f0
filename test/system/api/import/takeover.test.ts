import assert from 'node:assert/strict';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';

describe('a service in the middle of a takeover', () => {
  let api: ApiFixture;
  let ServiceID: string;
  const TaskTemplate = { ContainerSpec: { Image: 'db' }, Placement: { Constraints: ['node.id!=other'] } };
  const recorded = (record: object) => ({ Labels: { 'shoal.takeover': JSON.stringify({ layout: ['a'], ...record }) } });
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    ServiceID = (
      await api.call('POST', '/services/create', smallSpec('db', { ...recorded({ hosts: [] }), TaskTemplate }))
    ).body.ID;
  });
  afterEach(() => api.stop());
  const update = async (fields = {}) => {
    const { Version } = (await api.call('GET', '/services/db')).body;
    return api.call('POST', `/services/db/update?version=${Version.Index}`, smallSpec('db', fields));
  };

  for (const [what, fields] of Object.entries({
    'it has moved': recorded({}),
    'its label is removed': { TaskTemplate },
  })) {
    it(`is not deployed anew until ${what}`, async () => {
      assert.match((await update()).body.message, /would run in both/);
      assert.equal((await update(fields)).status, 200);
      assert.equal((await update()).status, 200);
    });
  }

  for (const [label, isLimited] of [
    ['{ "layout" : [], "hosts" : ["a"] }', true],
    ['{"layout":[],"saved":{"hosts":[]}}', false],
    ['{"hosts":', false],
    ['null', false],
  ] as const) {
    it(`is ${isLimited ? '' : 'not '}held by the label ${label}`, async () => {
      assert.equal((await update({ Labels: { 'shoal.takeover': label }, TaskTemplate })).status, 200);
      assert.equal((await update()).status !== 200, isLimited);
    });
  }

  it('has a task stopped only once that has a successor', async () => {
    const create = (Task: object) =>
      api.backend.commit({ Operations: [{ Action: 'create', Task: { ServiceID, Slot: 1, ...Task } }] });
    const stop = async () => [
      (await api.call('POST', '/shoal/tasks/old/stop')).body.Stopped,
      api.backend.view.get('Task', 'old')?.DesiredState,
    ];
    create({ ID: 'old', DesiredState: 'running' });
    assert.deepEqual(await stop(), [false, 'running']);
    create({ ID: 'new', DesiredState: 'ready', ReplacesTaskID: 'old' });
    assert.deepEqual(await stop(), [true, 'shutdown']);
  });
});
