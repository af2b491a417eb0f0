import assert from 'node:assert/strict';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';

describe('a service with a local volume, through the API', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  it('gives up the data that its tasks wait for, and only that', async () => {
    const Mounts = [{ Type: 'volume', Source: 'data', Target: '/data' }];
    const spec = { ...smallSpec('db'), TaskTemplate: { ContainerSpec: { Image: 'db', Mounts } } };
    const { body } = await api.call('POST', '/services/create', spec);
    const update = async () => {
      const version = (await api.call('GET', '/services/db')).body.Version.Index;
      return api.call('POST', `/services/db/update?version=${version}&startEmpty=true`, spec);
    };
    const early = await update();
    assert.deepEqual([early.status, early.body.message], [400, 'no task of db waits for a volume']);
    const task = { ServiceID: body.ID, ServiceName: 'db', Slot: 1, Spec: spec.TaskTemplate };
    const RunningAt = '2030-01-01T00:00:00Z';
    const Status = { State: 'running' as const, RunningAt };
    const before = { ...task, ID: 'before', NodeID: 'lost', DesiredState: 'shutdown' as const, Status };
    api.backend.commit({
      Operations: [
        { Action: 'create', Node: { ID: 'lost', Status: { State: 'down' } } },
        { Action: 'create', Task: before },
      ],
    });
    const after = { ...task, ID: 'after', DesiredState: 'running' as const, Status: { State: 'pending' as const } };
    api.backend.commit({ Operations: [{ Action: 'create', Task: after }] });
    assert.equal((await update()).status, 200);
    const [location] = [...api.backend.proposer.store.list('VolumeLocation')];
    assert.deepEqual([location?.ID, location?.NodeID], ['data/db.1', '']);
    assert.equal((await update()).status, 400);
  });

  it('names the anonymous volumes that an accepted update or drain loses, in the dry run too', async () => {
    const spec = smallSpec('db');
    const { body } = await api.call('POST', '/services/create', spec);
    const Task = { ID: 'task', ServiceID: body.ID, NodeID: 'node', Slot: 1, Spec: spec.TaskTemplate };
    const Description = { Name: 'a'.repeat(64), Driver: 'local', Anonymous: { TaskID: 'task', Target: '/data' } };
    api.backend.commit({
      Operations: [
        { Action: 'create', Node: { ID: 'node', Spec: { Role: 'worker', Availability: 'active' } } },
        { Action: 'create', Task: { ...Task, DesiredState: 'running', Status: { State: 'running' } } },
        { Action: 'create', Volume: { ID: 'volume', NodeID: 'node', Description } },
      ],
    });
    const warningsOf = async (path: string, changed: object, query = '') => {
      const version = (await api.call('GET', path)).body.Version.Index;
      const answer = await api.call('POST', `${path}/update?version=${version}${query}`, changed, {
        'Shoal-Data-Loss': 'accept',
      });
      return (answer.body.Warnings ?? []).filter((one: string) => one.includes('start without the data in /data,'));
    };
    const forced = (ForceUpdate: number) => ({ ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } });
    const warnings = [
      await warningsOf('/services/db', { ...spec, Labels: { a: 'b' } }),
      await warningsOf('/nodes/node', { Role: 'worker', Availability: 'drain' }, '&dryRun=true'),
      await warningsOf('/services/db', forced(1), '&dryRun=true'),
      await warningsOf('/services/db', { ...spec, EndpointSpec: { Ports: [{ TargetPort: 80 }] } }, '&dryRun=true'),
      await warningsOf('/services/db', forced(1)),
      await warningsOf('/services/db', { ...forced(2), Labels: { 'shoal.volume.placement': 'ignore' } }),
    ];
    assert.deepEqual(
      warnings.map(({ length }) => length),
      [0, 1, 1, 1, 1, 0],
    );
  });

  it('refuses an unknown placement', async () => {
    const Labels = { 'shoal.volume.placement': 'any' };
    const { status, body } = await api.call('POST', '/services/create', { ...smallSpec('db'), Labels });
    assert.equal(status, 400);
    assert.match(body.message, /shoal\.volume\.placement"\]: "any" is not known; expected one of keep, shared, ignore/);
  });
});
