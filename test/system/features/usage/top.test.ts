import assert from 'node:assert/strict';
import type { TopRow } from '../../../../src/features/usage/top/response.js';
import { cli } from '../../../helpers/cli.js';
import { eventually } from '../../../helpers/eventually.js';
import { localNodeID } from '../../../helpers/memory-backend.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';
import { startUsageCluster, type UsageCluster } from '../../../helpers/usage-cluster.js';

describe('shoal top', () => {
  let cluster: UsageCluster;
  beforeEach(async () => {
    cluster = await startUsageCluster();
  });
  afterEach(() => cluster.api.stop());
  const table = async (...args: string[]) => {
    const { code, out, err } = await cluster.top(args);
    assert.equal(code, 0, err);
    return { lines: out.trim().replace(/ {2,}/g, '|').split('\n'), err };
  };

  it('lists services, nodes, and the tasks of a service', async () => {
    const header = 'NAME|TASKS|CPU|MEMORY|RESTARTS|REQ/S|ERR/S|LATENCY';
    assert.deepEqual(await table(), {
      lines: [header, 'web|3|75%|300MiB|0|20|0.02|25ms', 'db|1|25%|100MiB|0|-|-|-'],
      err: '',
    });
    assert.deepEqual((await table('--nodes')).lines.slice(1, 3), [
      'node1|1|100% / 400%|2GiB / 8GiB|0|20|0.02|16GiB / 64GiB',
      'node2|1|100% / 400%|2GiB / 8GiB|0|-|-|16GiB / 64GiB',
    ]);
    assert.deepEqual((await table('db')).lines.slice(1), ['db.1|node3|running|25%|100MiB / 1GiB|0']);
    assert.deepEqual((await table('--stack=shop', '--format={{.Name}} {{.CPUs}}')).lines, ['web 0.75']);
    assert.deepEqual(Object.keys(await cluster.rows('--sort=name')), ['db', 'web']);
  });

  it('shows a silent node as unknown, and marks the sums that lack it', async () => {
    cluster.silentNodes.add('third');
    const { lines, err } = await table();
    assert.deepEqual(lines.slice(1), ['web|3|50%*|200MiB*|0|20|0.02|25ms', 'db|1|unknown|unknown|0|-|-|-']);
    assert.match(err, /^\* Incomplete.*\nNo data from node3: /);
    assert.equal((await table('--nodes')).lines[3], 'node3|2|unknown|unknown|0|-|-|unknown');
    cluster.silentNodes.add(localNodeID);
    assert.equal((await table()).lines[1], 'web|3|25%*|100MiB*|0|unknown|unknown|unknown');
  });

  it('shows CPU and memory of a node that reports neither requests nor its disk, and those as unknown', async () => {
    cluster.partialNodes.add(localNodeID);
    const { lines, err } = await table('--nodes');
    assert.equal(lines[1], 'node1|1|100% / 400%|2GiB / 8GiB|0|unknown|unknown|unknown');
    assert.match(err, /No disk usage from node1.*\nNo request counts from node1/);
  });

  it('knows the requests at a published port only after the suggested command, and if the kernel counts them', async () => {
    const requests = async () => (await cluster.rows()).db!.RequestsPerSecond;
    await cluster.change('service update --publish-add 8080:80 db');
    assert.equal(await requests(), null);
    const tasks = cluster.store.count('Task');
    await cluster.change(argumentsIn((await table()).err, 'service update').join(' '));
    assert.deepEqual([await requests(), cluster.store.count('Task')], [0, tasks]);
    cluster.traffic.db = { Uncounted: 1 };
    assert.equal(await requests(), null);
    assert.match((await table()).err, /The kernel of node1 cannot count requests/);
  });

  it('counts restarts beyond the task history, and neither moves nor updates', async () => {
    const running = () =>
      [...cluster.store.list('Task')].find(({ Name, Status }) => Name === 'web.1' && Status?.State === 'running')!;
    const observe = (Status: object) => {
      const Operations = [{ Action: 'observe', Task: { ID: running().ID, Status } }];
      cluster.api.backend.commit({ Operations, Time: new Date(cluster.clock.now()).toISOString() });
      cluster.settle();
    };
    observe({ ...running().Status, LocalRestarts: { Count: 2 } });
    for (let count = 0; count < 8; count++) observe({ ...running().Status, State: 'failed' });
    assert.equal((await cluster.rows()).web!.Restarts, 10);
    const { NodeID } = running();
    await cli(cluster, ['node', 'update', '--availability=drain', NodeID]);
    cluster.settle();
    assert.notEqual(running().NodeID, NodeID);
    assert.equal((await cluster.rows('web'))['web.1']!.Restarts, 10);
    const [first] = Object.values(await cluster.rows('--nodes', '--sort=restarts'));
    assert.deepEqual([first!.ID, first!.Restarts], [running().NodeID, 10]);
    await cluster.change('service update --image app:2 web');
    assert.equal((await cluster.rows()).web!.Restarts, 0);
  });

  it('shows a token nothing of other stacks', async () => {
    const { Token } = (
      await cluster.api.call('POST', '/shoal/tokens/create', { Name: 't', Role: 'view', Stack: 'shop' })
    ).body;
    const get = (path: string) =>
      cluster.during(cluster.api.call('GET', path, undefined, { Authorization: `Bearer ${Token}` }));
    await cluster.change('service update --publish-add 8080:80 db');
    cluster.traffic.db = { Requests: 5, Uncounted: 1 };
    const { Rows, Warnings } = (await get('/shoal/usage?by=node')).body;
    assert.deepEqual([Rows.map((row: TopRow) => row.Tasks), Rows[0].RequestsPerSecond, Warnings], [[1, 1, 1], 20, []]);
    assert.equal((await get('/shoal/usage')).body.Rows.length, 1);
    assert.equal((await get('/shoal/usage?by=task')).body.Rows.length, 3);
    assert.equal((await get('/shoal/services/web/usage')).status, 200);
    for (const path of ['/shoal/usage?service=db', '/shoal/services/db/usage'])
      assert.equal((await get(path)).status, 404);
  });

  it('works without a quorum, and says so', async () => {
    cluster.api.backend.hasLeader = false;
    const { lines, err } = await table();
    assert.match(`${lines[1]} ${err}`, /^web\|3\|75%.* no quorum/);
  });

  it('redraws a terminal within its size until Ctrl-C, and then stops polling', async () => {
    await cluster.change('service scale web=30');
    await cluster.clock.advance(20_000);
    let [frames, press] = [0, () => {}];
    const { code, out } = await cluster.top(['web'], {
      columns: 40,
      interrupt: (call) => {
        press = call;
      },
      onOutput: () => ++frames === 2 && press(),
    });
    const lines = out.split('\x1b[H\x1b[J')[2]!.split('\n');
    assert.deepEqual([code, lines.length, lines.at(-2)], [0, 24, '… 9 more; --no-stream prints all']);
    assert.ok(lines.every((line) => line.length <= 40));
    await eventually(() => cluster.openConnections === 3);
  });

  it('fails when the manager stops during a live view', async () => {
    const onOutput = () => {
      cluster.api.backend.isManager = false;
    };
    const { code, err } = await cluster.top([], { columns: 80, onOutput });
    assert.match(`${code} ${err}`, /^1 lost the connection to the manager/);
  });

  it('uses the samples of the history in a large cluster', async () => {
    for (let at = 0; at < 200; at++) cluster.api.backend.addNode({ ID: `n${at}` }, `host${at}`);
    assert.match((await cli(cluster, ['top'])).err, /try again later/);
    await cluster.clock.advance(120_000);
    const { lines, err } = await table('--nodes');
    assert.equal(lines.filter((line) => line.includes('100% / 400%')).length, 203);
    assert.match(err, /sampled every 60 s/);
    await cluster.change('service create --name new app:1');
    await cluster.change('service scale web=4');
    const rows = await cluster.rows();
    assert.deepEqual([rows.new!.Tasks, rows.new!.CPUs, rows.new!.MemoryBytes], [1, null, null]);
    assert.deepEqual([rows.web!.Partial, rows.db!.Partial], [['CPUs', 'MemoryBytes'], []]);
    assert.match((await cluster.top()).err, /Some tasks of (web, new|new, web) have started after the latest sample/);
  });

  it('explains wrong arguments', async () => {
    for (const [args, message] of [
      [['nope'], /service nope not found/],
      [['--stack=nope'], /nothing found in stack: nope/],
      [['--nodes', 'web'], /only one of/],
      [['--sort=disk', 'web'], /tasks cannot be sorted by disk: use cpu, memory, restarts, name/],
    ] as const)
      assert.match((await cli(cluster, ['top', ...args])).err, message);
    assert.equal((await cluster.api.call('GET', '/shoal/usage?by=stack')).status, 400);
  });
});
