import assert from 'node:assert/strict';
import { cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

describe('local volumes on the command line', () => {
  const service = { ID: 'id1', Version: { Index: 7 }, Spec: { Name: 'db', Labels: { a: 'b' } } };
  const node = { ID: 'n1', Version: { Index: 9 }, Spec: { Role: 'worker', Availability: 'active' } };
  const reason = 'waits for n1, which has the volume data (drained)';
  let daemon: FakeDaemon;
  beforeEach(async () => {
    daemon = await startFakeDaemon({
      'GET /services/db': service,
      'GET /nodes/n1': node,
      'DELETE /nodes/n1': { Warnings: ['the volume data of db stays behind on n1'] },
      'DELETE /nodes/n2': undefined,
      'POST /services/create': { ID: 'new' },
      'POST /services/id1/update': {},
      'POST /nodes/n1/update': {
        Warnings: ['new tasks of api start without the data in /cache'],
        Tasks: [
          { Name: 'db.1', Action: 'wait', FromNodeID: 'n1', Reason: reason, Reasons: [{ Code: 'volume-node' }] },
          {
            Name: 'web.1',
            Action: 'wait',
            FromNodeID: 'n1',
            Reason: 'no suitable node',
            Reasons: [{ Code: 'no-node' }],
          },
          { Name: 'old.1', Action: 'wait', Reason: reason },
          { Name: 'api.1', Action: 'replace', FromNodeID: 'n1', ToNodeID: 'n2' },
        ],
      },
    });
  });
  afterEach(() => daemon.close());
  const run = (line: string) => cli(daemon, line.split(' '));

  it('sets where tasks with volumes run', async () => {
    await run('service create -d --no-resolve-image --volume-placement ignore web');
    const { Labels } = daemon.sent('POST /services/create') as { Labels: object };
    assert.deepEqual(Labels, { 'shoal.volume.placement': 'ignore' });
    await run('service update -d --volume-placement shared db');
    const updated = daemon.sent('POST /services/id1/update') as { Labels: object };
    assert.deepEqual(updated.Labels, { a: 'b', 'shoal.volume.placement': 'shared' });
  });

  it('lets tasks overlap on their volumes', async () => {
    await run('service create -d --no-resolve-image --volume-overlap allow web');
    const { Labels } = daemon.sent('POST /services/create') as { Labels: object };
    assert.deepEqual(Labels, { 'shoal.volume.overlap': 'allow' });
    await run('service update -d --volume-overlap never db');
    const updated = daemon.sent('POST /services/id1/update') as { Labels: object };
    assert.deepEqual(updated.Labels, { a: 'b', 'shoal.volume.overlap': 'never' });
  });

  it('starts tasks that wait with empty volumes', async () => {
    const { code, err } = await run('service update -d --start-empty db');
    assert.deepEqual([code, err], [0, '']);
    assert.equal(daemon.requests.at(-1)?.query.startEmpty, '1');
  });

  it('says which data a removed node had, beside what scripts read', async () => {
    const { code, out, err } = await run('node rm n1 n2');
    assert.deepEqual([code, out, err], [0, 'n1\nn2\n', 'the volume data of db stays behind on n1\n']);
  });

  it('says which tasks wait for a node that is drained and which lose data, and drains it', async () => {
    const { code, out, err } = await run('node update --availability drain n1');
    assert.deepEqual(
      [code, out, err],
      [0, 'n1\n', `new tasks of api start without the data in /cache\ndb.1 ${reason}\n`],
    );
    const writes = daemon.requests.filter(({ method }) => method === 'POST');
    assert.deepEqual(
      writes.map(({ query }) => query),
      [{ version: '9', dryRun: '1' }, { version: '9' }],
    );
  });
});
