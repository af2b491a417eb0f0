import assert from 'node:assert/strict';
import type { ClusterStatus, LiveUpdate, NodeRow, ServiceRow, TaskRow } from '../../../src/api/dashboard/live-data.js';
import { ClusterState } from '../../../src/dashboard/data/cluster-state.js';
import { findClusterProblems } from '../../../src/dashboard/data/problems.js';
import { findServiceProblems } from '../../../src/dashboard/data/service-problems.js';

const now_ms = Date.parse('2026-06-01T12:00:00Z');
const later = (days: number) => new Date(now_ms + days * 86_400_000).toISOString();

const status: ClusterStatus = {
  id: 'cluster',
  version: '1.0.0',
  manager: 'a',
  managers: ['a', 'b', 'c'].map((id) => ({ id, isLeader: id === 'a', isReachable: true })),
  rootCertificateEnd: later(3_000),
};
const node = (id: string, over: Partial<NodeRow> = {}): NodeRow => ({
  id,
  name: `node-${id}`,
  role: 'manager',
  availability: 'active',
  state: 'ready',
  cpus: 4,
  memory_bytes: 2 ** 33,
  version: '1.0.0',
  certificateEnd: later(60),
  ...over,
});
const service = (over: Partial<ServiceRow> = {}): ServiceRow => ({
  id: 'web',
  version: 1,
  name: 'web',
  image: 'web:1',
  mode: 'replicated',
  replicas: 1,
  createdAt: later(-30),
  updatedAt: later(-30),
  ...over,
});
const task = (id: string, over: Partial<TaskRow> = {}): TaskRow => ({
  id,
  service: 'web',
  slot: 1,
  node: 'a',
  state: 'running',
  desired: 'running',
  since: later(-1),
  ...over,
});

type Rows = { [key in 'nodes' | 'services' | 'tasks']?: readonly { id: string }[] };

function clusterWith(rows: Rows, cluster: Partial<ClusterStatus> = {}): ClusterState {
  const state = new ClusterState();
  const byID = Object.entries({ nodes: ['a', 'b', 'c'].map((id) => node(id)), ...rows }).map(([table, list]) => [
    table,
    Object.fromEntries(list.map((row) => [row.id, row])),
  ]);
  state.apply({ isStart: true });
  state.apply({ ...Object.fromEntries(byID), cluster: { ...status, ...cluster }, isComplete: true } as LiveUpdate);
  return state;
}

const clusterTitles = (...given: Parameters<typeof clusterWith>) =>
  findClusterProblems(clusterWith(...given), now_ms).map(({ tone, title }) => `${tone}: ${title}`);

describe('what the dashboard says needs attention', () => {
  it('is nothing in a healthy cluster', () => {
    const cluster = clusterWith({ services: [service()], tasks: [task('1')] });
    assert.deepEqual([...findClusterProblems(cluster, now_ms), ...findServiceProblems(cluster, now_ms)], []);
  });

  it('tells how many managers may still fail', () => {
    const managers = (count: number, lost: number) =>
      Array.from({ length: count }, (_, at) => ({
        id: 'abcde'[at]!,
        isLeader: at === 0,
        isReachable: at < count - lost,
      }));
    const detailsOf = (count: number, lost: number) => {
      const [problem] = findClusterProblems(clusterWith({}, { managers: managers(count, lost) }), now_ms);
      return problem && `${problem.tone}: ${problem.details}`;
    };
    assert.equal(detailsOf(1, 0), undefined);
    assert.equal(detailsOf(2, 0), 'warning: If either of them fails, nothing can be changed any more.');
    assert.equal(detailsOf(3, 1), 'bad: If one more fails, nothing can be changed any more.');
    assert.equal(detailsOf(5, 1), 'warning: 1 more manager may fail before nothing can be changed any more.');
    const leaderless = managers(3, 2).map((one) => ({ ...one, isLeader: false }));
    const [problem] = findClusterProblems(clusterWith({}, { managers: leaderless }), now_ms);
    assert.match(`${problem?.title} ${problem?.remedy}`, /no leader.* until 2 of 3 run/);
  });

  it('includes nodes, certificates, backups and versions', () => {
    assert.deepEqual(clusterTitles({ nodes: [node('a'), node('b', { state: 'down' })] }), ['bad: node-b is down']);
    assert.deepEqual(clusterTitles({ nodes: [node('a', { certificateEnd: later(3.5) })] }), [
      'warning: The certificate of node-a ends in 3 days',
    ]);
    assert.deepEqual(clusterTitles({}, { rootCertificateEnd: later(-1) }), [
      "bad: The cluster's root certificate has ended",
    ]);
    assert.deepEqual(clusterTitles({}, { backup: { time: later(-4.2), failure: '' } }), [
      'warning: The last backup is 4 days old',
    ]);
    assert.deepEqual(clusterTitles({}, { backup: { time: later(-4), failure: 'disk full' } }), [
      'bad: The last backup failed',
    ]);
    assert.deepEqual(clusterTitles({ nodes: [node('a'), node('b', { version: '0.9.0' })] }), [
      'warning: Nodes run different versions of Shoal',
    ]);
  });

  it('puts tasks together that wait for the same reason', () => {
    const error = 'no suitable node (scheduling constraints not satisfied on 3 nodes)';
    const waiting = { node: undefined, state: 'pending', error };
    const cluster = clusterWith({
      services: [service({ replicas: 2 }), service({ id: 'api', name: 'api' })],
      tasks: [task('1', waiting), task('2', { ...waiting, slot: 2 }), task('3', { ...waiting, service: 'api' })],
    });
    const problems = findServiceProblems(cluster, now_ms);
    assert.equal(problems.length, 1);
    assert.equal(problems[0]?.title, '3 tasks of api and web cannot get a node');
    assert.equal(problems[0]?.details, error);
    assert.match(problems[0]?.remedy ?? '', /Label a node/);
  });

  it('takes a service that fails again and again for no complete one right after a start', () => {
    const ago = (seconds: number) => new Date(Date.now() - seconds * 1000).toISOString();
    const failed = (id: string, seconds: number, over: Partial<TaskRow> = {}) =>
      task(id, { state: 'failed', desired: 'shutdown', exitCode: 3, since: ago(seconds), ...over });
    const withTasks = (tasks: readonly TaskRow[]) => clusterWith({ services: [service()], tasks }, { taskHistory: 5 });
    const titlesOf = (cluster: ClusterState) => findServiceProblems(cluster, Date.now()).map(({ title }) => title);
    const started = task('now', { since: ago(1) });
    const history = [failed('1', 8), failed('2', 15), failed('3', 22), failed('4', 29)];

    const loop = withTasks([started, ...history]);
    assert.deepEqual(loop.replicas(service()), { running: 0, desired: 1 });
    assert.deepEqual(titlesOf(loop), ['web.1 failed at least 4 times, last with exit code 3']);
    assert.equal(loop.isSettling, true);

    const settled = withTasks([task('now', { since: ago(6) }), ...history]);
    assert.deepEqual(settled.replicas(service()), { running: 1, desired: 1 });
    assert.deepEqual(titlesOf(settled), ['Tasks of web ended at least 4 times within 15 minutes']);

    const once = withTasks([started, failed('1', 8)]);
    assert.deepEqual(once.replicas(service()), { running: 1, desired: 1 });
    const longAgo = withTasks([started, failed('1', 8), failed('2', 3_000)]);
    assert.deepEqual(longAgo.replicas(service()), { running: 1, desired: 1 });
  });

  it('does not count failures of a version that was replaced', () => {
    const since = new Date(now_ms - 60_000).toISOString();
    const failures = ['1', '2', '3', '4'].map((id) =>
      task(id, { state: 'failed', desired: 'shutdown', specVersion: 8, since }),
    );
    const problemsAt = (specVersion: number) => {
      const services = [service({ specVersion })];
      return findServiceProblems(clusterWith({ services, tasks: [task('now', { specVersion }), ...failures] }), now_ms);
    };
    assert.equal(problemsAt(8).length, 1);
    assert.deepEqual(problemsAt(9), []);
  });

  it('shows a service that fails, one whose update stopped, and one that does not stay up', () => {
    const failed = (id: string, minutes: number, over: Partial<TaskRow> = {}) =>
      task(id, {
        state: 'failed',
        desired: 'shutdown',
        exitCode: 137,
        since: new Date(now_ms - minutes * 60_000).toISOString(),
        ...over,
      });
    const culprit = '1'.padEnd(25, '0');
    const message = `update paused due to failure or early termination of task ${culprit}`;
    const cluster = clusterWith({
      services: [service({ update: { state: 'paused', message } }), service({ id: 'api', name: 'api' })],
      tasks: [
        failed(culprit, 2, { image: 'web:2' }),
        task('2', { state: 'starting' }),
        task('3', { service: 'api' }),
        ...['4', '5', '6', '7'].map((id, at) => failed(id, at + 1, { service: 'api' })),
      ],
    });
    const found = findServiceProblems(cluster, now_ms).map(({ title, failedTask }) => [title, failedTask]);
    assert.deepEqual(found, [
      ['The update of web stopped half-way', undefined],
      ['web.1 failed with exit code 137', culprit],
      ['Tasks of api ended 4 times within 15 minutes', '4'],
    ]);
    const [paused] = findServiceProblems(cluster, now_ms);
    assert.equal(paused?.details, 'web.1 of web:2 failed with exit code 137');
    assert.equal(paused?.address, '#/services/web');
  });
});
