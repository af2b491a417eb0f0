import assert from 'node:assert/strict';
import { describeNextRun, measureRollout } from '../../../src/model/status/rollout.js';
import { cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

describe('schedules on the command line', () => {
  const NextRun = '2030-01-02T03:00:00.000Z';
  const Runs = [
    {
      PlannedAt: '2030-01-01T03:00:00.000Z',
      StartedAt: '2030-01-01T03:00:01.000Z',
      EndedAt: '2030-01-01T03:01:31.000Z',
      State: 'complete',
    },
    { StartedAt: '2030-01-01T12:00:00.000Z', State: 'running' },
  ];
  const Spec = { Name: 'backup', Labels: { 'shoal.schedule': '0 3 * * *' }, Mode: { ReplicatedJob: {} } };
  const backup = { ID: 'id1', Version: { Index: 7 }, Spec, ScheduleStatus: { NextRun, Runs } };
  let daemon: FakeDaemon;
  beforeEach(async () => {
    daemon = await startFakeDaemon({
      'GET /services/backup': backup,
      'GET /services/new': { ...backup, ID: 'new', ScheduleStatus: { NextRun } },
      'GET /services/web': { ID: 'id2', Version: { Index: 8 }, Spec: { Name: 'web', Mode: { Replicated: {} } } },
      'GET /shoal/rollouts': [
        {
          ...measureRollout({ ID: 'new', Spec }, [], () => true),
          IsReached: true,
          Runs: [],
          Note: { Subject: 'schedule', Message: describeNextRun(NextRun) },
        },
      ],
      'POST /services/create': { ID: 'new' },
      'POST /services/id1/update': {},
    });
  });
  afterEach(() => daemon.close());
  const run = (...words: string[]) => cli(daemon, words);

  it('creates a service with a schedule, and says when it runs', async () => {
    const options = ['--schedule', '0 3 * * *', '--schedule-timezone', 'Europe/Berlin', '--schedule-overlap', 'allow'];
    const { code, out } = await run('service', 'create', '--no-resolve-image', ...options, 'backup');
    assert.equal(code, 0);
    assert.match(out, /next run at 2030-01-02T03:00:00Z/);
    const { Labels } = daemon.sent('POST /services/create') as { Labels: object };
    assert.deepEqual(Labels, {
      'shoal.schedule': '0 3 * * *',
      'shoal.schedule.timezone': 'Europe/Berlin',
      'shoal.schedule.overlap': 'allow',
    });
  });

  it('removes a schedule with an empty value', async () => {
    await run('service', 'update', '-d', '--schedule=', 'backup');
    assert.deepEqual((daemon.sent('POST /services/id1/update') as { Labels: object }).Labels, {});
  });

  it('lists the runs, the latest first', async () => {
    const { out } = await run('service', 'runs', 'backup');
    assert.deepEqual(
      out.split('\n').map((line) => line.trimEnd()),
      [
        'PLANNED                STARTED                DURATION   STATE      MESSAGE',
        'by hand                2030-01-01T12:00:00Z              running',
        '2030-01-01T03:00:00Z   2030-01-01T03:00:01Z   1m30s      complete',
        '',
        'next run at 2030-01-02T03:00:00Z',
        '',
      ],
    );
    const none = await run('service', 'runs', 'web');
    assert.match(none.err, /web has no schedule; give it one with: shoal service update --schedule/);
  });

  it('runs now, unless a run is in progress', async () => {
    const refused = await run('service', 'run', 'backup');
    assert.deepEqual([refused.code, daemon.requests.filter(({ method }) => method === 'POST')], [1, []]);
    assert.match(
      refused.err,
      /a run of backup is in progress since 2030-01-01T12:00:00Z; wait for it, or stop it with --replace/,
    );
    assert.equal((await run('service', 'run', '-d', '--replace', 'backup')).code, 0);
    const sent = daemon.sent('POST /services/id1/update') as { TaskTemplate: { ForceUpdate: number } };
    assert.equal(sent.TaskTemplate.ForceUpdate, 1);
    assert.match((await run('service', 'run', 'web')).err, /web is not a job and has no schedule/);
  });
});
