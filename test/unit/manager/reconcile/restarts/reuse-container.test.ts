import assert from 'node:assert/strict';
import { reusedContainer } from '../../../../../src/manager/reconcile/restarts/reuse-container.js';
import { updateIfUnchanged } from '../../../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { reason } from '../../../../../src/model/reasons/reasons.js';
import type { ServiceSpecInit, Task, TaskState, TaskStatusInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('the container of a replica', () => {
  let cluster: ReconcileHarness;
  beforeEach(() => {
    cluster = new ReconcileHarness();
    const report = cluster.report.bind(cluster);
    cluster.report = (task: Task, state: TaskState, more: TaskStatusInit = {}) => {
      const ContainerStatus = state === 'rejected' ? null : { ContainerID: task.ReusedContainerID ?? `of-${task.ID}` };
      report(task, state, { ContainerStatus, ...more });
    };
    cluster.addNodes(1);
  });
  function deploy(name: string, spec: ServiceSpecInit = {}) {
    const service = cluster.create(name, 1, spec);
    cluster.commit([updateIfUnchanged('Service', { ...service, Release: { State: 'settled' } as never })]);
    cluster.settle();
  }
  const containerOf = (name: string) => cluster.running(name)[0]!.Status!.ContainerStatus!.ContainerID;
  function crash(name: string) {
    cluster.report(cluster.running(name)[0]!, 'failed');
    cluster.settle();
  }

  it('passes to a new task in a project, on the same node however often it crashes', () => {
    deploy('db');
    const [first] = cluster.running('db');
    cluster.addNode('empty');
    for (let crashes = 0; crashes < 8; crashes++) crash('db');
    const [last] = cluster.running('db');
    assert.notEqual(last!.ID, first!.ID);
    assert.deepEqual([last!.NodeID, containerOf('db')], [first!.NodeID, `of-${first!.ID}`]);
  });

  it('is new if the task gets another device than the container has', () => {
    deploy('db');
    const gpu = (Value: string) => [complete('GenericResource', { NamedResourceSpec: { Kind: 'gpu', Value } })];
    const former = { ...cluster.running('db')[0]!, AssignedGenericResources: gpu('1') };
    const reusedWith = (value: string) =>
      reusedContainer(former, { nodeID: former.NodeID, generic: gpu(value) }, undefined);
    assert.deepEqual([reusedWith('1'), reusedWith('0')], [containerOf('db'), undefined]);
  });

  it('is new for a service of a Docker client', () => {
    cluster.create('db', 1);
    cluster.settle();
    crash('db');
    assert.equal(cluster.running('db')[0]!.ReusedContainerID, undefined);
  });

  it('is new after an update, and after a rollback from a version that has run', () => {
    deploy('db');
    cluster.setImage('db', 'web:2');
    cluster.settle();
    assert.equal(cluster.running('db')[0]!.ReusedContainerID, undefined);
    cluster.rollBack('db');
    cluster.settle();
    assert.equal(cluster.running('db')[0]!.ReusedContainerID, undefined);
  });

  it('is kept through a reboot of the only node', () => {
    deploy('db');
    const [task, before] = [cluster.running('db')[0]!, containerOf('db')];
    cluster.setNodeState(task.NodeID, 'down');
    cluster.settleNow();
    cluster.setNodeState(task.NodeID, 'ready');
    cluster.report(task, 'shutdown', { Reasons: [reason('interrupted', { cause: 'engine' })] });
    cluster.settle();
    assert.equal(containerOf('db'), before);
  });

  it('outlasts more rejected tasks than the history keeps', () => {
    deploy('db');
    const before = containerOf('db');
    let rejections = 0;
    cluster.taskOutcome = () => (rejections++ < 10 ? 'rejected' : 'running');
    crash('db');
    assert.equal(containerOf('db'), before);
  });

  it('is left behind on a node that keeps rejecting its tasks', () => {
    deploy('db');
    cluster.addNode('other');
    cluster.taskOutcome = ({ NodeID }) => (NodeID === 'other' ? 'running' : 'rejected');
    crash('db');
    assert.deepEqual(
      cluster.running('db').map(({ NodeID, ReusedContainerID }) => [NodeID, ReusedContainerID]),
      [['other', undefined]],
    );
  });

  it('is kept by a sidecar for as long as the container whose network it shares', () => {
    const OptionLabels = { 'shoal.network-mode': 'service:vpn' };
    deploy('vpn');
    deploy('client', { Labels: OptionLabels, TaskTemplate: { ContainerSpec: { Image: 'web:1', OptionLabels } } });
    const [task, before] = [cluster.running('client')[0]!, containerOf('client')];
    crash('vpn');
    assert.notEqual(cluster.running('client')[0]!.ID, task.ID);
    assert.equal(containerOf('client'), before);
    cluster.setImage('vpn', 'web:2');
    cluster.settle();
    assert.notEqual(containerOf('client'), before);
  });
});
