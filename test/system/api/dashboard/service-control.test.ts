import assert from 'node:assert/strict';
import type { TaskState, UpdateState } from '../../../../src/model/types.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { localNodeID } from '../../../helpers/memory-backend.js';

const minute_ms = 60_000;

describe('what the API has for the page of a service', () => {
  let api: ApiFixture;
  let clock: ManualClock;
  let id: string;
  beforeEach(async () => {
    clock = new ManualClock();
    api = await new ApiFixture({}, clock).start();
    api.backend.initCluster();
    const spec = smallSpec('web', { Mode: { Replicated: { Replicas: 2 } } });
    id = (await api.call('POST', '/services/create', spec)).body.ID;
  });
  afterEach(() => api.stop());

  const shown = async () => (await api.call('GET', `/services/${id}`)).body;
  const post = async (action: string, query = '') =>
    api.call('POST', `/shoal/services/web/${action}?version=${(await shown()).Version.Index}${query}`);
  const setUpdate = (State: UpdateState) =>
    api.backend.commit({
      Operations: [
        { Action: 'update', ID: id, Service: { ...api.backend.view.get('Service', id)!, UpdateStatus: { State } } },
      ],
    });

  it('pauses an update and a rollback, and continues them', async () => {
    for (const [state, paused] of [
      ['updating', 'paused'],
      ['rollback_started', 'rollback_paused'],
    ] as const) {
      setUpdate(state);
      assert.equal((await post('pause')).status, 200);
      const { State, Message } = (await shown()).UpdateStatus;
      assert.deepEqual([State, /^(update|rollback) paused by a user$/.test(Message)], [paused, true]);
      assert.equal((await post('resume')).status, 200);
      assert.equal((await shown()).UpdateStatus.State, 'updating');
    }
  });

  it('keeps the previous specification for a rollback when an update is continued', async () => {
    const { Spec, Version } = await shown();
    Spec.TaskTemplate.ContainerSpec.Image = 'lab/other';
    await api.call('POST', `/services/web/update?version=${Version.Index}`, Spec);
    setUpdate('paused');
    await post('resume');
    assert.equal((await shown()).PreviousSpec.TaskTemplate.ContainerSpec.Image, 'lab/bb');
  });

  it('says why there is nothing to pause or to continue, and overwrites no other change', async () => {
    assert.match((await post('pause')).body.message, /service web is not being updated/);
    assert.match((await post('resume')).body.message, /the update of service web is not paused/);
    setUpdate('updating');
    const outdated = await api.call('POST', '/shoal/services/web/pause?version=1');
    assert.match(outdated.body.message, /update out of sequence/);
    assert.equal((await shown()).UpdateStatus.State, 'updating');
    assert.equal((await post('pause', '&dryRun=true')).status, 200);
    assert.equal((await shown()).UpdateStatus.State, 'updating');
  });

  it('removes a service only in the version that was seen, when that is given', async () => {
    assert.match((await api.call('DELETE', '/services/web?version=1')).body.message, /update out of sequence/);
    const { Version } = await shown();
    assert.equal((await api.call('DELETE', `/services/web?version=${Version.Index}`)).status, 200);
    assert.equal((await api.call('GET', '/services/web')).status, 404);
  });

  it('tells how many replicas a service had, with short losses', async () => {
    const counts = async () => (await api.call('GET', '/shoal/services/web/replicas')).body.counts;
    const setState = (ID: string, State: TaskState) =>
      api.backend.commit({ Operations: [{ Action: 'observe', Task: { ID, Status: { State } } }] });
    const started = clock.now();
    await clock.advance(minute_ms);
    for (const [at, ID] of ['one', 'two'].entries()) {
      const Status = { State: 'running' as const };
      api.backend.addTask({ ID, ServiceID: id, NodeID: localNodeID, Slot: at + 1, DesiredState: 'running', Status });
    }
    await clock.advance(minute_ms);
    setState('one', 'failed');
    await clock.advance(1_000);
    api.backend.addTask({
      ID: 'three',
      ServiceID: id,
      NodeID: localNodeID,
      Slot: 1,
      DesiredState: 'running',
      Status: { State: 'running' },
    });
    assert.deepEqual(await counts(), [
      { at: started, low: 0, running: 0, desired: 2 },
      { at: started + minute_ms, low: 1, running: 2, desired: 2 },
      { at: started + 2 * minute_ms, low: 1, running: 2, desired: 2 },
    ]);
    await clock.advance(61 * minute_ms);
    setState('two', 'failed');
    assert.deepEqual(
      (await counts()).map(({ running }: { running: number }) => running),
      [2, 1],
    );
  });
});
