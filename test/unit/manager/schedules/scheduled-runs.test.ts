import assert from 'node:assert/strict';
import { completedUpdate } from '../../../../src/manager/reconcile/policy.js';
import { isUpToDate } from '../../../../src/model/service/background-writes.js';
import { ScheduledHarness } from '../../../helpers/manager/scheduled-harness.js';

const minute = 60_000;
const hour = 60 * minute;
const hourly = { 'shoal.schedule': '@hourly' };

describe('a service with a schedule', () => {
  let cluster: ScheduledHarness;
  beforeEach(() => {
    cluster = new ScheduledHarness();
    cluster.addNodes(3);
  });

  it('runs when it is due, and only then', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('backup', hourly);
    cluster.pass(59 * minute);
    assert.deepEqual(cluster.tasks('backup'), []);
    cluster.pass(3 * hour);
    assert.deepEqual(cluster.history('backup'), ['01:00 complete', '02:00 complete', '03:00 complete']);
    assert.equal(cluster.tasks('backup').length, 3, 'the logs of earlier runs stay');
  });

  it('has as many tasks as replicas, and is restarted only when it fails', () => {
    const RestartPolicy = { Condition: 'any', Delay: 0, MaxAttempts: 2 };
    let outcome: 'failed' | 'complete' = 'failed';
    cluster.taskOutcome = () => outcome;
    const TaskTemplate = { ContainerSpec: { Image: 'job:1' }, RestartPolicy };
    cluster.declare('report', hourly, { TaskTemplate, Mode: { Replicated: { Replicas: 2 } }, UpdateConfig: {} });
    cluster.pass(hour + minute);
    assert.deepEqual(cluster.history('report'), ['01:00 failed']);
    assert.equal(cluster.tasks('report').length, 6);
    outcome = 'complete';
    cluster.pass(hour);
    assert.deepEqual(cluster.history('report'), ['01:00 failed', '02:00 complete']);
  });

  describe('whose runs fail', () => {
    const restarting = (RestartPolicy: object) => ({
      TaskTemplate: { ContainerSpec: { Image: 'job:1' }, RestartPolicy },
    });
    beforeEach(() => {
      cluster.taskOutcome = () => 'failed';
    });

    it('gives each up after three restarts, unless the policy has another number', () => {
      cluster.declare('plain', hourly);
      cluster.declare('unlimited', hourly, restarting({ Condition: 'any', MaxAttempts: 0, Delay: 0 }));
      cluster.declare('windowed', hourly, restarting({ MaxAttempts: 3, Window: 1e9 }));
      cluster.pass(hour + minute);
      for (const name of ['plain', 'unlimited', 'windowed'])
        assert.deepEqual([cluster.history(name), cluster.tasks(name).length], [['01:00 failed'], 4], name);
    });

    it('starts the next run instead of a restart that is still to come, unless the policy has a number', () => {
      const Delay = 50 * minute * 1e6;
      cluster.declare('patient', hourly, restarting({ Delay }));
      cluster.declare('counted', hourly, restarting({ Delay, MaxAttempts: 2 }));
      const tool = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '@hourly' };
      const idle = { ...restarting({ Delay }), Mode: { Replicated: { Replicas: 0 } } };
      cluster.declare('foreign', { ...tool, 'swarm.cronjob.skip-running': 'true' }, idle);
      cluster.pass(2 * hour - minute);
      cluster.taskOutcome = () => 'running';
      cluster.pass(2 * minute);
      for (const name of ['patient', 'foreign']) {
        assert.deepEqual(cluster.history(name), ['01:00 failed', '02:00 running'], name);
        assert.deepEqual([cluster.desiredUp(name).length, cluster.running(name).length], [1, 1], name);
      }
      assert.deepEqual(cluster.history('counted'), ['01:00 running', '02:00 skipped']);
    });

    it('lets a restart that is at work go on', () => {
      cluster.declare('slow', hourly);
      cluster.pass(hour + 1000);
      cluster.taskOutcome = () => 'running';
      cluster.pass(hour);
      assert.deepEqual(cluster.history('slow'), ['01:00 running', '02:00 skipped']);
    });
  });

  it('keeps the tasks of as many runs as the history has', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('backup', hourly);
    cluster.pass(12 * hour);
    assert.equal(cluster.tasks('backup').length, 5);
    assert.equal(cluster.runs('backup').length, 10);
  });

  it('leaves a run out while another is in progress, and says so', () => {
    cluster.declare('slow', hourly);
    cluster.pass(2 * hour);
    assert.deepEqual(cluster.history('slow'), ['01:00 running', '02:00 skipped']);
    assert.match(cluster.runs('slow')[1]!.Message, /^the run of 2030-01-01T01:00:00\.000Z was still in progress$/);
    cluster.pass(20 * hour);
    assert.equal(cluster.history('slow')[0], '01:00 running', 'a run in progress is never forgotten');
    cluster.finish(cluster.running('slow')[0]!);
    cluster.pass(hour);
    assert.equal(cluster.history('slow').at(-1), '23:00 running');
  });

  it('replaces a run with overlap=replace', () => {
    cluster.declare('sync', { ...hourly, 'shoal.schedule.overlap': 'replace' });
    cluster.pass(2 * hour);
    assert.deepEqual(cluster.history('sync'), ['01:00 replaced', '02:00 running']);
    assert.equal(cluster.running('sync').length, 1);
  });

  it('lets runs go on side by side with overlap=allow, also when their nodes fail', () => {
    cluster.declare('crawl', { ...hourly, 'shoal.schedule.overlap': 'allow' });
    cluster.pass(3 * hour);
    assert.deepEqual(cluster.history('crawl'), ['01:00 running', '02:00 running', '03:00 running']);
    const [first] = cluster.running('crawl');
    cluster.setNodeState(first!.NodeID, 'down');
    cluster.pass(minute);
    assert.equal(cluster.running('crawl').filter(({ NodeID }) => NodeID !== first!.NodeID).length, 3);
    for (const task of cluster.running('crawl')) cluster.finish(task);
    cluster.pass(minute);
    assert.deepEqual(cluster.history('crawl'), ['01:00 complete', '02:00 complete', '03:00 complete']);
  });

  it('never has more than ten runs at once', () => {
    cluster.declare('crawl', { ...hourly, 'shoal.schedule.overlap': 'allow' });
    cluster.pass(12 * hour);
    assert.equal(cluster.running('crawl').length, 10);
    assert.match(cluster.runs('crawl').at(-1)!.Message, /^10 runs, since .*, were still in progress$/);
  });

  it('makes up for missed runs once, within the deadline', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('patient', hourly);
    cluster.declare('strict', { ...hourly, 'shoal.schedule.deadline': '10m' });
    cluster.advanceClock(5 * hour + 20 * minute); // without a leader
    cluster.pass(minute);
    assert.deepEqual(cluster.history('patient'), ['05:00 complete']);
    assert.deepEqual(cluster.history('strict'), ['05:00 missed']);
    cluster.pass(hour);
    assert.deepEqual(cluster.history('strict'), ['05:00 missed', '06:00 complete']);
  });

  it('does not run while it is suspended, nor for what was due meanwhile', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('backup', { ...hourly, 'shoal.schedule.suspend': 'true' });
    cluster.pass(2 * hour + minute);
    assert.deepEqual(cluster.history('backup'), []);
    cluster.change('backup', (spec) => {
      spec.Labels = hourly;
    });
    cluster.pass(30 * minute);
    assert.deepEqual(cluster.history('backup'), []);
    cluster.pass(30 * minute);
    assert.deepEqual(cluster.history('backup'), ['03:00 complete']);
  });

  it('runs by hand when it is forced, and not because of other updates', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('backup', hourly);
    cluster.change('backup', (spec) => {
      spec.TaskTemplate!.ContainerSpec!.Image = 'job:2';
    });
    cluster.pass(minute);
    assert.deepEqual(cluster.history('backup'), []);
    cluster.change('backup', (spec) => {
      spec.TaskTemplate!.ForceUpdate = 1;
    });
    cluster.pass(minute);
    assert.deepEqual(cluster.history('backup'), ['by hand complete']);
    assert.deepEqual(cluster.images(cluster.tasks('backup')), ['job:2']);
  });

  it('keeps its rollback when it is run by hand', () => {
    cluster.declare('backup', hourly);
    cluster.setImage('backup', 'job:2');
    cluster.change('backup', (spec) => {
      spec.TaskTemplate!.ForceUpdate = 1;
    });
    assert.deepEqual(cluster.history('backup'), ['by hand running']);
    assert.equal(cluster.service('backup').PreviousSpec?.TaskTemplate?.ContainerSpec?.Image, 'job:1');
  });

  it('lets a client update it that has missed only runs', () => {
    cluster.declare('backup', hourly);
    const read = cluster.service('backup').Version!.Index;
    cluster.pass(3 * hour);
    assert.ok(isUpToDate(cluster.service('backup'), read));
  });

  for (const condition of ['started', 'healthy', 'completed']) {
    it(`does not hold up a service that depends on it: ${condition}`, () => {
      cluster.declare('backup', hourly);
      cluster.declare('old', { 'swarm.cronjob.schedule': '@hourly' }, { Mode: { Replicated: { Replicas: 0 } } });
      cluster.declare('web', { 'shoal.depends-on': `backup:${condition},old:${condition}` });
      cluster.pass(minute);
      assert.equal(cluster.running('web').length, 1);
    });
  }

  it('does not count as started because of its runs once it has become a service', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('worker', hourly);
    cluster.pass(hour + minute);
    assert.deepEqual(cluster.history('worker'), ['01:00 complete']);
    cluster.change('worker', (spec) => {
      spec.Labels = {};
      spec.Mode = { Replicated: { Replicas: 1 } };
    });
    cluster.declare('web', { 'shoal.depends-on': 'worker:healthy' });
    cluster.planAll();
    assert.deepEqual(
      cluster.tasks('web').map(({ NodeID }) => NodeID),
      [''],
    );
    cluster.taskOutcome = () => 'running';
    cluster.pass(minute);
    assert.equal(cluster.running('web').length, 1);
  });

  it('waits for what it depends on before its first run only', () => {
    cluster.taskOutcome = ({ ServiceName }) => (ServiceName === 'db' ? 'running' : 'complete');
    cluster.declare('backup', { ...hourly, 'shoal.depends-on': 'db:healthy' });
    cluster.pass(hour + minute);
    assert.deepEqual(cluster.history('backup'), ['01:00 running']);
    cluster.declare('db', {});
    cluster.pass(minute);
    cluster.removeService('db');
    cluster.pass(hour);
    assert.deepEqual(cluster.history('backup'), ['01:00 complete', '02:00 complete']);
  });

  it('becomes a service again without its schedule, and a job with one', () => {
    const { 'shoal.schedule': _, ...none } = hourly;
    cluster.declare('web', none, { Mode: { Replicated: { Replicas: 2 } } });
    cluster.pass(minute);
    assert.equal(cluster.running('web').length, 2);
    cluster.change('web', (spec) => {
      spec.Labels = hourly;
    });
    cluster.pass(minute);
    assert.deepEqual(cluster.running('web'), []);
    cluster.pass(hour);
    assert.equal(cluster.running('web').length, 2);
    cluster.change('web', (spec) => {
      spec.Labels = {};
      spec.Mode = { Replicated: { Replicas: 2 } };
    });
    cluster.pass(minute);
    assert.deepEqual(
      cluster.running('web').map(({ Slot, JobIteration }) => [Slot, JobIteration]),
      [
        [1, null],
        [2, null],
      ],
    );
    assert.equal(cluster.tasks('web').length, 2);
  });

  it('has one task on each node as a global service', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('prune', hourly, { Mode: { Global: {} } });
    cluster.pass(2 * hour);
    assert.deepEqual(cluster.history('prune'), ['01:00 complete', '02:00 complete']);
    assert.equal(cluster.tasks('prune').length, 6);
  });

  it('starts nothing beside its runs: when it is scaled, when a node joins, when its schedule is removed', () => {
    cluster.taskOutcome = () => 'complete';
    cluster.declare('backup', hourly);
    cluster.declare('prune', hourly, { Mode: { Global: {} } });
    cluster.pass(hour);
    const count = () => [cluster.tasks('backup').length, cluster.tasks('prune').length];
    assert.deepEqual(count(), [1, 3]);
    const scale = (TotalCompletions: number) =>
      cluster.change('backup', (spec) => {
        spec.Mode = { ReplicatedJob: { MaxConcurrent: TotalCompletions, TotalCompletions } };
      });
    scale(3);
    cluster.addNode('node4');
    cluster.pass(minute);
    assert.deepEqual(count(), [1, 3]);
    cluster.pass(hour);
    assert.deepEqual(count(), [1 + 3, 3 + 4]);
    scale(0);
    cluster.pass(hour);
    assert.deepEqual(cluster.history('backup'), ['01:00 complete', '02:00 complete', '03:00 complete']);
    scale(1);
    cluster.pass(hour);
    assert.equal(cluster.history('backup').at(-1), '04:00 complete');
    const before = count();
    cluster.change('backup', (spec) => {
      spec.Labels = {};
    });
    cluster.pass(minute);
    assert.ok(count()[0]! <= before[0]!, 'it ran again');
  });

  it('never repeats a long run that ends after many later ones began', () => {
    let isFirst = true;
    cluster.taskOutcome = () => (isFirst ? 'running' : 'complete');
    cluster.declare('crawl', { ...hourly, 'shoal.schedule.overlap': 'allow' });
    cluster.pass(hour);
    const [long] = cluster.running('crawl');
    isFirst = false;
    cluster.pass(7 * hour);
    cluster.finish(long!);
    cluster.pass(hour + minute);
    assert.deepEqual(new Set(cluster.history('crawl').map((run) => run.split(' ')[1])), new Set(['complete']));
    assert.deepEqual(cluster.running('crawl'), []);
  });

  describe('of the tool swarm-cronjob', () => {
    const labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '@hourly' };
    const spec = {
      Mode: { Replicated: { Replicas: 0 } },
      TaskTemplate: { ContainerSpec: { Image: 'job:1' }, RestartPolicy: { Condition: 'none' } },
    };

    it('gets its replicas when it is due', () => {
      cluster.taskOutcome = () => 'complete';
      cluster.declare('old', { ...labels, 'swarm.cronjob.replicas': '2' }, spec);
      cluster.pass(minute);
      assert.deepEqual(cluster.tasks('old'), []);
      cluster.pass(2 * hour);
      assert.deepEqual(cluster.history('old'), ['01:00 complete', '02:00 complete']);
      assert.equal(cluster.tasks('old').length, 4);
      assert.deepEqual(cluster.service('old').Spec?.Mode?.Replicated, { Replicas: 2 });
    });

    const setImage = (Image: string) =>
      cluster.change('old', (changed) => {
        changed.TaskTemplate!.ContainerSpec!.Image = Image;
      });
    const imageOfRollback = () => cluster.service('old').PreviousSpec?.TaskTemplate?.ContainerSpec?.Image;

    for (const Mode of [spec.Mode, { Global: {} }, { ReplicatedJob: {} }]) {
      it(`takes no run for an update, and no update for a run: ${Object.keys(Mode)}`, () => {
        cluster.taskOutcome = () => 'complete';
        cluster.declare('old', labels, { ...spec, Mode });
        cluster.settleNow();
        cluster.pass(hour + minute);
        const count = cluster.tasks('old').length;
        setImage('job:2');
        cluster.pass(minute);
        assert.equal(cluster.tasks('old').length, count);
        const { UpdateStatus } = cluster.service('old');
        assert.equal(UpdateStatus?.State, 'completed');
        cluster.pass(hour);
        cluster.taskOutcome = () => 'failed';
        cluster.pass(hour);
        assert.deepEqual(cluster.history('old'), ['01:00 complete', '02:00 complete', '03:00 failed']);
        assert.deepEqual([cluster.service('old').UpdateStatus, imageOfRollback()], [UpdateStatus, 'job:1']);
        assert.equal(cluster.images(cluster.tasks('old')).at(-1), 'job:2');
      });
    }

    const storeAsBetweenRuns = () => {
      const UpdateStatus = completedUpdate(cluster.now);
      cluster.commit([{ Action: 'update', Service: { ...cluster.service('old'), UpdateStatus } }]);
      return UpdateStatus;
    };

    for (const outcome of ['complete', 'running'] as const) {
      it(`leaves an update to the next run if it was planned just before this one got its task: ${outcome}`, () => {
        cluster.declare('old', labels, spec);
        cluster.pass(hour);
        const [task] = cluster.running('old');
        setImage('job:2');
        const UpdateStatus = storeAsBetweenRuns();
        cluster.pass(minute);
        assert.deepEqual([cluster.service('old').UpdateStatus, cluster.desiredUp('old')], [UpdateStatus, [task]]);
        if (outcome === 'complete') cluster.finish(task!);
        cluster.pass(hour);
        assert.deepEqual(cluster.images(cluster.running('old')), ['job:2']);
        assert.equal(cluster.service('old').UpdateStatus?.State, 'completed');
      });
    }

    it('applies such an update to a task that no node could take, without starting it again', () => {
      const Placement = { Constraints: ['node.labels.typo==true'] };
      cluster.declare('old', labels, { ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement } });
      cluster.pass(hour);
      assert.equal(cluster.desiredUp('old')[0]?.Status?.State, 'pending');
      cluster.change('old', (changed) => {
        changed.TaskTemplate!.Placement = null;
      });
      const UpdateStatus = storeAsBetweenRuns();
      cluster.pass(minute);
      assert.deepEqual([cluster.service('old').UpdateStatus, cluster.running('old').length], [UpdateStatus, 1]);
    });

    it('replaces the task of an earlier run, although the next one was stored as if there were none', () => {
      cluster.declare('old', labels, spec);
      cluster.pass(hour);
      cluster.change('old', (changed) => {
        changed.TaskTemplate!.ForceUpdate = 7;
      });
      storeAsBetweenRuns();
      cluster.pass(minute);
      const runs = cluster.running('old').map(({ Spec }) => Spec?.ForceUpdate);
      assert.deepEqual(runs, [7]);
    });

    it('updates the task on a node that was paused during a rolling update, once the node is active', () => {
      cluster.declare('old', labels, { ...spec, Mode: { Global: {} } });
      cluster.pass(minute);
      cluster.setNode('node1', { Availability: 'pause' });
      setImage('job:2');
      cluster.pass(minute);
      assert.equal(cluster.service('old').UpdateStatus?.State, 'completed');
      cluster.setNode('node1', { Availability: 'active' });
      cluster.pass(minute);
      assert.deepEqual(cluster.images(cluster.running('old')), ['job:2', 'job:2', 'job:2']);
    });

    it('has no paused update after runs that the tool starts, also where one replaces another', () => {
      cluster.declare('old', labels, spec);
      setImage('job:2');
      for (const outcome of ['complete', 'running', 'complete'] as const) {
        cluster.taskOutcome = () => outcome;
        cluster.change('old', (changed) => {
          changed.Mode = { Replicated: { Replicas: 1 } };
          changed.TaskTemplate!.ForceUpdate = cluster.store.index;
        });
        cluster.pass(minute);
        assert.equal(cluster.tasks('old').at(-1)?.Status?.State, outcome);
        assert.deepEqual([cluster.service('old').UpdateStatus?.State, imageOfRollback()], ['completed', 'job:1']);
      }
    });

    it('forgets the paused update that a run of an earlier version has left', () => {
      cluster.declare('old', labels, spec);
      cluster.commit([{ Action: 'update', Service: { ...cluster.service('old'), UpdateStatus: { State: 'paused' } } }]);
      cluster.pass(hour);
      assert.deepEqual([cluster.running('old').length, cluster.service('old').UpdateStatus], [1, null]);
    });

    it('keeps an update paused for as long as its runs fail', () => {
      cluster.declare('old', labels, spec);
      cluster.pass(hour + minute);
      cluster.taskOutcome = () => 'failed';
      setImage('job:2');
      cluster.pass(2 * hour);
      assert.deepEqual(
        [cluster.history('old').at(-1), cluster.service('old').UpdateStatus?.State],
        ['03:00 failed', 'paused'],
      );
    });

    const skipping = { ...labels, 'swarm.cronjob.skip-running': 'true' };
    const setReplicas = (Replicas: number, Image: string, isRollback = false) =>
      cluster.change(
        'old',
        (changed) => {
          changed.Mode = { Replicated: { Replicas } };
          changed.TaskTemplate!.ContainerSpec!.Image = Image;
        },
        isRollback,
      );

    it('keeps its last run when a file with no replicas is deployed', () => {
      cluster.taskOutcome = () => 'complete';
      cluster.declare('old', skipping, spec);
      cluster.pass(hour + minute);
      setReplicas(0, 'job:2');
      cluster.pass(hour);
      assert.deepEqual(cluster.history('old'), ['01:00 complete', '02:00 complete']);
      assert.deepEqual(cluster.images(cluster.tasks('old')), ['job:1', 'job:2']);
    });

    for (const [outcome, state] of [
      ['complete', 'complete'],
      ['running', 'replaced'],
    ] as const) {
      it(`has its next run after it was scaled to 0 with a ${outcome} one, and none by a rollback`, () => {
        cluster.taskOutcome = () => outcome;
        cluster.declare('old', skipping, spec);
        cluster.pass(hour + minute);
        setReplicas(0, 'job:1');
        cluster.pass(minute);
        setReplicas(1, 'job:1', true);
        cluster.pass(minute);
        assert.deepEqual(cluster.tasks('old'), []);
        cluster.pass(hour);
        assert.deepEqual(cluster.history('old'), [`01:00 ${state}`, `02:00 ${outcome}`]);
      });
    }

    it('is restarted by its update settings if it always runs, and not while an update is paused', () => {
      const always = { Mode: { Replicated: { Replicas: 3 } }, UpdateConfig: { Parallelism: 1, Delay: minute * 1e6 } };
      cluster.declare('old', { ...labels, 'swarm.cronjob.replicas': '3' }, always);
      const forced = () => cluster.running('old').map(({ Spec }) => Spec?.ForceUpdate);
      cluster.pass(hour + 1000);
      assert.deepEqual(forced(), [1, 0, 0]);
      cluster.pass(5 * minute);
      assert.deepEqual(forced(), [1, 1, 1]);
      cluster.taskOutcome = () => 'rejected';
      setImage('job:2');
      cluster.pass(hour);
      assert.equal(cluster.history('old').at(-1), '02:00 skipped');
      assert.deepEqual([cluster.service('old').UpdateStatus?.State, forced()], ['paused', [1, 1, 1]]);
    });

    it('keeps the time zone of the tool when that is removed, unless a label names another', () => {
      const ContainerSpec = { Image: 'crazymax/swarm-cronjob', Env: ['TZ=Asia/Tokyo'] };
      const nightly = { ...labels, 'swarm.cronjob.schedule': '0 3 * * *' };
      cluster.declare('cron', {}, { TaskTemplate: { ContainerSpec } });
      cluster.declare('old', nightly, spec);
      cluster.declare('own', { ...nightly, 'shoal.schedule.timezone': 'Europe/Berlin' }, spec);
      cluster.pass(minute);
      cluster.removeService('cron');
      setImage('job:2');
      cluster.pass(24 * hour);
      assert.deepEqual([cluster.history('old'), cluster.history('own')], [['18:00 running'], ['02:00 running']]);
    });

    it('waits for its next run after an import, also as a global service', () => {
      cluster.declare('old', labels, { ...spec, Mode: { Global: {} } });
      cluster.commit([{ Action: 'update', Service: { ...cluster.service('old'), ImportedRun: 0 } }]);
      cluster.pass(minute);
      assert.deepEqual(cluster.tasks('old'), []);
      cluster.pass(hour);
      assert.equal(cluster.running('old').length, 3);
    });

    it('also waits after an import if a file with no replicas is deployed', () => {
      cluster.declare('old', labels, { ...spec, Mode: { Replicated: { Replicas: 1 } } });
      cluster.commit([{ Action: 'update', Service: { ...cluster.service('old'), ImportedRun: 0 } }]);
      setReplicas(0, 'job:2');
      cluster.pass(minute);
      assert.deepEqual(cluster.tasks('old'), []);
      cluster.pass(hour);
      assert.deepEqual(cluster.images(cluster.running('old')), ['job:2']);
    });

    it('is not due for times before its labels changed', () => {
      cluster.taskOutcome = () => 'complete';
      cluster.declare('old', { ...labels, 'swarm.cronjob.schedule': '0 3 * * *' }, spec);
      cluster.pass(15 * hour);
      cluster.change('old', (changed) => {
        changed.Labels = { ...labels, 'swarm.cronjob.schedule': '0 12 * * *' };
      });
      cluster.pass(hour);
      assert.equal(cluster.runs('old').filter(({ PlannedAt }) => PlannedAt.includes('T12:00')).length, 0);
    });

    it('is left to the tool where that runs', () => {
      cluster.declare(
        'cron',
        {},
        { TaskTemplate: { ContainerSpec: { Image: 'crazymax/swarm-cronjob:1.14@sha256:00' } } },
      );
      cluster.declare('old', labels, spec);
      cluster.pass(2 * hour);
      assert.deepEqual(cluster.tasks('old'), []);
    });
  });
});
