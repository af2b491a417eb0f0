import assert from 'node:assert/strict';
import { ScaleHistory } from '../../../../../src/features/autoscaling/scale-history.js';
import { replicasOf, scalePolicyOf } from '../../../../../src/features/autoscaling/scale-policy.js';
import { scaleService } from '../../../../../src/features/autoscaling/scale-service.js';
import { autoscalingRules } from '../../../../../src/features/autoscaling/service-writes.js';
import type { ServiceLoad } from '../../../../../src/manager/usage/service-load.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('an update of a service that is scaled to zero', () => {
  let cluster: ReconcileHarness;
  const create = (FailureAction: string, replicas = 0) => {
    cluster = new ReconcileHarness();
    cluster.addNodes(2);
    cluster.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image.startsWith('broken') ? 'rejected' : 'running');
    cluster.create('web', replicas, {
      Labels: { 'shoal.scale.min': '0', 'shoal.scale.max': '1' },
      UpdateConfig: { Parallelism: 1, FailureAction },
      EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 80, PublishMode: 'ingress' }] },
    });
    cluster.settleNow();
  };
  /** Returns its warnings. */
  const update = (Image: string) => {
    const before = cluster.service('web');
    const given = complete('ServiceSpec', before.Spec!);
    given.TaskTemplate!.ContainerSpec!.Image = Image;
    const after = { ...before, Spec: given, PreviousSpec: before.Spec, UpdateStatus: null };
    const Service = autoscalingRules.updated!(after, { view: cluster.store, now: cluster.now, before, given });
    cluster.commit([{ Action: 'update', Service }]);
    cluster.settleNow();
    return autoscalingRules.warnings!(Service, before, given);
  };
  /** Longer than the delay, with a client that waits, or without clients. */
  const pass = (isAwaited: boolean) => {
    const load = {
      isAwaited,
      requestsPerSecond: 0,
      openConnections: 0,
      silentNodes: [],
      connectionsOnlyNodes: [],
      usage: new Map(),
    };
    const history = new ScaleHistory();
    for (let second = 0; second < 400; second++) {
      const service = cluster.service('web');
      const autoscaled = { service, policy: scalePolicyOf(service.Spec)!, history };
      const Service = scaleService(cluster.store, autoscaled, load as unknown as ServiceLoad, cluster.now);
      if (Service) cluster.commit([{ Action: 'update', Service }]);
      cluster.settleNow();
      cluster.advanceClock(1000);
    }
    return [...cluster.images(cluster.running('web')), cluster.service('web').UpdateStatus?.State];
  };

  it('is tried by the first client, and rolled back to the last version that was', () => {
    create('rollback');
    assert.deepEqual(update('broken:1'), ['service web is idle: its update begins with the next client']);
    update('broken:2');
    assert.deepEqual(pass(true), ['web:1', 'rollback_completed']);
    assert.deepEqual(pass(false), ['rollback_completed']);
    assert.deepEqual(pass(true), ['web:1', 'rollback_completed']);
  });

  it('is paused if that is its failure action', () => {
    create('pause');
    update('broken:1');
    assert.deepEqual(pass(true), ['paused']);
  });

  it('completes, and is not tried again when the service wakes later', () => {
    create('rollback');
    update('web:2');
    assert.deepEqual(pass(true), ['web:2', 'completed']);
    assert.deepEqual(pass(false), ['completed']);
    cluster.taskOutcome = () => 'rejected';
    assert.deepEqual(pass(true), ['completed']);
    assert.equal(cluster.service('web').PreviousSpec?.TaskTemplate?.ContainerSpec?.Image, 'web:1');
  });

  it('keeps the service from going idle while it is paused beside the former version', () => {
    create('pause', 1);
    update('broken:1');
    assert.deepEqual(pass(false), ['web:1', 'paused']);
    assert.equal(replicasOf(cluster.service('web').Spec), 1);
  });
});
