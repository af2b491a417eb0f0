import assert from 'node:assert/strict';
import type { LiveUpdate, NodeRow, ServiceRow, TaskRow } from '../../../../src/api/dashboard/live-data.js';
import { ClusterState } from '../../../../src/dashboard/data/cluster-state.js';
import { commandLine } from '../../../../src/dashboard/data/format.js';
import { timelineOf } from '../../../../src/dashboard/data/timeline.js';
import { describePreview, hasInterruption } from '../../../../src/dashboard/service/changes/preview-words.js';
import { rollbackLabel, rollbackWarning } from '../../../../src/dashboard/service/changes/rollback.js';
import { findShortages } from '../../../../src/dashboard/service/overview/shortage.js';
import { describeSpecChange } from '../../../../src/dashboard/service/overview/spec-change.js';
import {
  describeCulprit,
  describeMessage,
  findCulprit,
} from '../../../../src/dashboard/service/overview/update-failure.js';

const since = '2030-01-01T10:00:00Z';
const node = (name: string, state = 'ready'): NodeRow => ({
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
  createdAt: since,
  updatedAt: since,
};
const task = (slot: number, state: string, more: Partial<TaskRow> = {}): TaskRow => ({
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

function shortagesOf(tasks: readonly TaskRow[], service: Partial<ServiceRow> = {}): string[] {
  const shown = { ...web, ...service };
  const cluster = clusterOf(shown, tasks);
  return findShortages(cluster, shown).map(
    ({ tasks: names, reason, advice }) => `${names.join(', ')}: ${reason}${advice && ` | ${advice}`}`,
  );
}

describe('the page of a service says in words', () => {
  const running = [1, 2].map((slot) => task(slot, 'running', { node: 'node-1' }));

  it('which volume a replica waits for, and does not advise another node or image', () => {
    for (const [state, error, text] of [
      [
        'pending',
        'waits for node2, which has the volume data (insufficient resources); to start',
        /only where its data/,
      ],
      ['pending', 'waits, because no node has all of its volumes: a is on node1', /on different nodes/],
      ['pending', 'waits, because the volume data has disappeared from node2: bring it back', /disk is mounted/],
      ['pending', 'no suitable node (the external volume data does not exist on node1: create it)', /volume ls/],
      ['pending', 'no suitable node (the volume data on node1, node2 has other options than the service', /volume ls/],
      ['starting', 'waits for the container web.3.x to stop, which has the volume data', /web\.3\.x to stop/],
      ['rejected', 'the volume registry has disappeared from this node', /disk is mounted/],
    ] as const)
      assert.match(shortagesOf([...running, task(3, state, { error })])[0]!, text);
  });

  it('why replicas are missing, and what helps', () => {
    const lacking = { error: 'no suitable node (insufficient resources on 2 nodes)' };
    assert.match(
      shortagesOf([running[0]!, task(2, 'pending', lacking), task(3, 'pending', lacking)])[0]!,
      /^web\.2, web\.3: waiting for a node: no suitable node \(insufficient .*\) \| Each task reserves more/,
    );
    const stopped = { desired: 'shutdown', node: 'node-1' };
    const failed = [
      { ...task(3, 'failed', { ...stopped, exitCode: 137 }), id: 'a' },
      { ...task(3, 'failed', { ...stopped, exitCode: 1, since: '2030-01-01T09:00:00Z' }), id: 'b' },
      task(3, 'ready', { node: 'node-1', desired: 'ready' }),
    ];
    assert.deepEqual(shortagesOf([...running, ...failed]), [
      'web.3: failed 2 times, last with exit code 137 | It was killed, mostly because it used more memory than its limit allows.',
    ]);
    const missing = task(3, 'rejected', { node: 'node-1', error: 'No such image: web:2' });
    assert.match(shortagesOf([...running, missing])[0]!, /^web\.3: failed: No such image: web:2 \| Check the name/);
    assert.deepEqual(shortagesOf([...running, task(3, 'preparing', { node: 'node-1' })]), [
      'web.3: getting the image on node-1',
    ]);
    assert.match(
      shortagesOf([...running, task(3, 'running', { node: 'node-2' })])[0]!,
      /^web\.3: on node-2, which is down/,
    );
    assert.deepEqual(shortagesOf(running, { update: { state: 'paused' } }), [
      '1 task: not started, because the update is paused',
    ]);
    assert.deepEqual(shortagesOf([...running, task(3, 'running', { node: 'node-1' })]), []);
  });

  it('which task stopped an update, also when the named one has left the history', () => {
    const id = 'uj7e2zff'.padEnd(25, '0');
    const message = `update paused due to failure or early termination of task ${id}`;
    const paused: ServiceRow = { ...web, update: { state: 'paused', startedAt: since, message } };
    const failed = task(1, 'failed', { image: 'web:2', exitCode: 3, desired: 'shutdown' });
    const earlier = { ...failed, id: 'earlier', since: '2030-01-01T09:00:00Z', exitCode: 9 };
    const culpritOf = (service: ServiceRow, tasks: readonly TaskRow[]) => {
      const cluster = clusterOf(service, tasks);
      const culprit = findCulprit(cluster, service);
      return culprit && describeCulprit(cluster, culprit);
    };
    assert.equal(
      culpritOf(paused, [failed, { ...failed, id, slot: 2, exitCode: 4 }]),
      'web.2 of web:2 failed with exit code 4',
    );
    assert.equal(culpritOf(paused, [earlier, failed]), 'web.1 of web:2 failed with exit code 3');
    assert.equal(culpritOf(paused, [earlier]), undefined);
    const byUser = { ...paused, update: { state: 'paused', message: 'update paused by a user' } };
    assert.equal(culpritOf(byUser, [failed]), undefined);
    const rolledBack = { ...web, image: 'web:1', update: { state: 'rollback_completed', startedAt: since } };
    assert.equal(culpritOf(rolledBack, [failed]), 'web.1 of web:2 failed with exit code 3');

    assert.equal(describeMessage(message, true), '');
    assert.match(describeMessage(message, false), /^A new task failed or ended early, .*history\.$/);
    assert.equal(describeMessage(`${message}; start-first is not possible`, true), 'Start-first is not possible.');
    assert.equal(describeMessage('update paused by a user', false), 'Update paused by a user.');
  });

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
    const rolledBack = { ...service, update: { state: 'rollback_completed' } };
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
      ['update started', false],
      ['image web:1 → web:2', false],
    ]);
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
      Action: 'replace',
      FromNode: 'node-1',
      ToNode: 'node-1',
      Order,
      Step,
    });
    assert.deepEqual(describePreview({ Tasks: [replaced(1, 1), replaced(2, 3), replaced(3, 5)] }, 'web'), [
      '3 tasks will be replaced, one at a time: each stops before its successor starts.',
    ]);
    assert.deepEqual(describePreview({ Tasks: [replaced(1, 1, 'start-first'), replaced(2, 1, 'start-first')] }), [
      '2 tasks will be replaced, at once: each stops once its successor runs.',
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
    const only = { Service: 'web', Name: 'web.1', Action: 'replace', Order: 'stop-first' };
    const other = { Service: 'web', Name: 'web.2', Action: 'keep' };
    assert.equal(hasInterruption({ Tasks: [only] }, 'web'), true);
    assert.equal(hasInterruption({ Tasks: [only, other] }, 'web'), false);
    assert.equal(hasInterruption({ Tasks: [{ ...only, Order: 'start-first' }] }, 'web'), false);
  });
});
