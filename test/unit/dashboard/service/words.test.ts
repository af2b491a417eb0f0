import assert from 'node:assert/strict';
import type { LiveUpdate, NodeRow, ServiceRow, TaskRow } from '../../../../src/api/dashboard/live-data.js';
import { ClusterState } from '../../../../src/dashboard/data/cluster-state.js';
import { commandLine } from '../../../../src/dashboard/data/format.js';
import { timelineOf } from '../../../../src/dashboard/data/timeline.js';
import { describePreview, hasInterruption } from '../../../../src/dashboard/service/changes/preview-words.js';
import { rollbackLabel, rollbackWarning } from '../../../../src/dashboard/service/changes/rollback.js';
import { describeSpecChange } from '../../../../src/dashboard/service/overview/spec-change.js';
import type { NodeState, TaskState } from '../../../../src/model/types.js';

const since = '2030-01-01T10:00:00Z';
const node = (name: string, state: NodeState = 'ready'): NodeRow => ({
  id: name,
  name,
  role: 'worker',
  availability: 'active',
  state,
  cpus: 2,
  memory_bytes: 1e9,
});
const web: ServiceRow = {
  id: 'web',
  version: 1,
  name: 'web',
  image: 'web:2',
  mode: 'replicated',
  replicas: 3,
  health: { ID: 'web', Name: 'web', State: 'running', IsUp: true, Ready: 3, Desired: 3, Shortages: [] },
  updatedAt: since,
};
const task = (slot: number, state: TaskState, more: Partial<TaskRow> = {}): TaskRow => ({
  id: `${slot}-${state}`,
  service: 'web',
  slot,
  state,
  desired: 'running',
  since,
  ...more,
});

function clusterOf(shown: ServiceRow, tasks: readonly TaskRow[]): ClusterState {
  const cluster = new ClusterState();
  const byID = <T extends { id: string }>(rows: readonly T[]) => Object.fromEntries(rows.map((row) => [row.id, row]));
  const update: LiveUpdate = {
    isStart: true,
    isComplete: true,
    nodes: byID([node('node-1'), node('node-2', 'down')]),
    services: { web: shown },
    tasks: byID(tasks),
  };
  cluster.apply(update);
  return cluster;
}

describe('the page of a service says in words', () => {
  it('where each argument of a command ends', () => {
    assert.equal(commandLine(['sh', '-c', 'exit 3', '', "it's"]), `sh -c 'exit 3' '' 'it'\\''s'`);
  });

  it('what a rollback returns to, and that it was bad', () => {
    const spec = (Image: string) => ({ TaskTemplate: { ContainerSpec: { Image } } });
    const details = { Spec: spec('web:1'), PreviousSpec: spec(`web:2@sha256:${'a'.repeat(64)}`) };
    assert.equal(rollbackLabel(details), 'Roll back to web:2');
    assert.equal(rollbackLabel({ ...details, UpdateStatus: { State: 'rollback_completed' } }), 'Return to web:2');
    assert.equal(rollbackLabel({ ...details, PreviousSpec: spec('web:1') }), 'Undo the last change');
    assert.equal(rollbackLabel({ Spec: spec('web:1') }), '');
    const service = { ...web, image: 'web:1' };
    const failed = task(1, 'failed', { image: 'web:2', desired: 'shutdown' });
    const good = task(2, 'failed', { image: 'web:1', desired: 'shutdown' });
    assert.equal(rollbackWarning(clusterOf(service, [good]), service, details), '');
    assert.equal(rollbackWarning(clusterOf(service, [failed, good]), service, details), '1 task of web:2 failed.');
    const Update = { State: 'rollback_completed', StartedAt: '', IsByUser: false, Message: '' };
    const rolledBack = { ...service, health: { ...service.health, Update } };
    assert.equal(
      rollbackWarning(clusterOf(rolledBack, [failed]), rolledBack, details),
      'web was just rolled back from web:2. 1 task of web:2 failed.',
    );
  });

  it('what an update has changed', () => {
    const spec = (Image: string, more: object = {}) => ({ TaskTemplate: { ContainerSpec: { Image, ...more } } });
    const digest = `@sha256:${'a'.repeat(64)}`;
    for (const [before, after, expected] of [
      [spec('web:1'), spec(`web:2${digest}`, { Env: ['A=1'] }), 'image web:1 → web:2, environment'],
      [spec('web:1', { Env: [] }), spec(`web:1${digest}`), 'another build of web:1'],
      [spec('web:1'), { TaskTemplate: { ...spec('web:1').TaskTemplate, ForceUpdate: 1 } }, 'number of restarts'],
      [spec('web:1'), spec('web:1', { User: 'web' }), 'other settings'],
      [undefined, spec('web:1'), ''],
    ] as const) {
      assert.equal(describeSpecChange({ Spec: after, ...(before && { PreviousSpec: before }) }), expected);
    }
  });

  it('what became of an update, in the list of events', () => {
    const cluster = clusterOf(web, []);
    const event = (timeNano: number, Attributes: Record<string, string>) => ({
      Type: 'service' as const,
      Action: 'update' as const,
      Actor: { ID: 'web', Attributes: { name: 'web', ...Attributes } },
      scope: 'swarm' as const,
      time: 0,
      timeNano,
    });
    cluster.apply({
      events: [
        event(1, { 'image.old': 'web:1', 'image.new': 'web:2', 'updatestate.old': 'completed', 'updatestate.new': '' }),
        event(2, { 'updatestate.new': 'updating' }),
        event(3, { 'updatestate.old': 'updating', 'updatestate.new': 'rollback_started' }),
      ],
    });
    const texts = timelineOf(cluster).map(({ text, isProblem }) => [text, isProblem]);
    assert.deepEqual(texts, [
      ['rollback started', true],
      ['updating', false],
      ['image web:1 → web:2', false],
    ]);
  });

  it('whose one-off command a task runs', () => {
    assert.equal(clusterOf(web, []).taskName(task(1, 'running', { service: '', oneOffOf: 'web' })), 'web (one-off)');
  });

  it('which node has joined, though it had no name yet', () => {
    const cluster = clusterOf(web, []);
    const Actor = { ID: 'id', Attributes: { name: '' } };
    cluster.apply({
      nodes: { id: { ...node('new'), id: 'id' } },
      events: [{ Type: 'node', Action: 'create', Actor, scope: 'swarm', time: 0, timeNano: 1 }],
    });
    assert.equal(timelineOf(cluster)[0]?.name, 'new');
  });

  it('what a change would do', () => {
    const replaced = (slot: number, Step: number, Order = 'stop-first') => ({
      Service: 'web',
      Name: `web.${slot}`,
      Action: 'replace' as const,
      FromNode: 'node-1',
      ToNode: 'node-1',
      Order,
      Step,
    });
    assert.deepEqual(describePreview({ Tasks: [replaced(1, 1), replaced(2, 3), replaced(3, 5)] }, 'web'), [
      '3 tasks will be replaced, one at a time: each stops before its successor starts.',
    ]);
    assert.deepEqual(describePreview({ Tasks: [replaced(1, 1, 'start-first'), replaced(2, 1, 'start-first')] }), [
      '2 tasks will be replaced, all at the same time: each stops once its successor runs.',
    ]);
    const Reason = 'no suitable node (insufficient resources on 2 nodes)';
    assert.deepEqual(
      describePreview(
        {
          Tasks: [
            { Service: 'api', Name: 'api.1', Action: 'start', ToNode: 'node-2' },
            { Service: 'web', Name: 'web.1', Action: 'stop', FromNode: 'node-1' },
            { Service: 'web', Name: 'web.2', Action: 'keep', ToNode: 'node-1' },
            { Service: 'web', Name: 'web.3', Action: 'wait', Reason },
          ],
        },
        'web',
      ),
      ['1 task will stop on node-1.', `web.3 will have to wait: ${Reason}.`, 'api: 1 task will start on node-2.'],
    );
    assert.deepEqual(describePreview({ Tasks: [] }), ['No task is affected.']);
  });

  it('that a service with one task does not answer while that is replaced', () => {
    const only = { Service: 'web', Name: 'web.1', Action: 'replace' as const, Order: 'stop-first' };
    const other = { Service: 'web', Name: 'web.2', Action: 'keep' as const };
    assert.equal(hasInterruption({ Tasks: [only] }, 'web'), true);
    assert.equal(hasInterruption({ Tasks: [only, other] }, 'web'), false);
    assert.equal(hasInterruption({ Tasks: [{ ...only, Order: 'start-first' }] }, 'web'), false);
  });
});
