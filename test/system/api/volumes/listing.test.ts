import assert from 'node:assert/strict';
import type { FakeEngine } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { mounting, stackLabels, VolumeCluster } from '../../../helpers/reported-volumes.js';

const nfs = { type: 'nfs', o: 'addr=10.0.0.9,password=hunter2', device: ':/files' };

describe('the volumes of the cluster', () => {
  let api: VolumeCluster;
  let clock: ManualClock;
  let engines: FakeEngine[];
  let ids: string[];

  function answer(engine: FakeEngine, sizes: Record<string, number>, containers: object[] = []): void {
    const Volumes = Object.entries(sizes).map(([Name, Size]) => ({ Name, UsageData: { Size } }));
    engine.handle = ({ url = '' }, response) => {
      response.writeHead(200, { 'Content-Type': 'application/json' });
      response.end(JSON.stringify(url.includes('/system/df') ? { Volumes } : containers));
    };
  }
  const container = (name: string, Name: string, Labels = {}) => ({
    Names: [`/other/link`, `/${name}`],
    Labels,
    Mounts: [{ Type: 'volume', Name }],
  });
  const shoal = (...args: string[]) => cli({ host: `unix://${api.socket}` }, ['volume', ...args]);
  const lines = async (...args: string[]) => (await shoal(...args)).out.split('\n').slice(0, -1);

  beforeEach(async () => {
    clock = new ManualClock();
    api = await new VolumeCluster({}, clock).start();
    await api.deploy(mounting('shop_db', 'shop', { Source: 'shop_data' }));
    const DriverConfig = { Options: { ...nfs, device: ':/new' } };
    await api.deploy(mounting('web', '', { Source: 'files', VolumeOptions: { DriverConfig } }));
    api.addTask('shop_db', 'node2');
    const Labels = stackLabels('shop');
    ids = [
      api.addVolume('node1', 'files', { Options: nfs, Labels: { token: 'hunter2' } }),
      api.addVolume('node1', 'shop_data', { Labels }, { IsGivenUp: true }),
      api.addVolume('node2', 'shop_data', { Labels }),
      api.addVolume('node3', 'old'),
      api.addVolume('node3', 'shop_lost', { Labels }, { IsMissing: true }),
    ];
    engines = [await api.addEngine(), await api.addEngine('n2'), await api.addEngine('n3')];
    answer(engines[0]!, { files: -1, shop_data: 0 });
    const task = container('shop_db.1.task1shop_db', 'shop_data', { 'com.docker.swarm.task.id': 'task1shop_db' });
    answer(engines[1]!, { shop_data: 3 * 2 ** 30 }, [task, container('debug', 'shop_data')]);
    answer(engines[2]!, { old: 2048 });
  });
  afterEach(() => api.stop());

  it('are listed with node, size, state, owner and users', async () => {
    assert.deepEqual(
      (await lines('ls')).map((line) => line.trimEnd().split(/ {2,}/).join('|')),
      [
        'ID|NAME|NODE|DRIVER|STORAGE|SIZE|STATE|OWNER|USED BY',
        'volume1xxxxx|files|node1|local|shared|N/A|Unused, options differ',
        'volume4xxxxx|old|node3|local|local|2KiB|Unused',
        'volume2xxxxx|shop_data|node1|local|local|0B|Given up|shop',
        'volume3xxxxx|shop_data|node2|local|local|3GiB|In use|shop|shop_db, debug (container)',
        'volume5xxxxx|shop_lost|node3|local|local|N/A|Missing|shop',
      ],
    );
  });

  it('are filtered', async () => {
    const expected = {
      'name=data': [1, 2],
      'node=node3': [3, 4],
      'stack=shop': [1, 2, 4],
      'service=shop_db': [2],
      'label=token': [0],
      'driver=rexray': [],
      'id=volume4': [3],
      'state=unused': [0, 3],
      'state=differs': [0],
    };
    for (const [filter, found] of Object.entries(expected))
      assert.deepEqual(
        await lines('ls', '-q', '-f', filter),
        found.map((at) => ids[at]),
        filter,
      );
    for (const [filter, error] of [
      ['state=full', /expected one of in-use/],
      ['size=1', /Invalid filter/],
      ['node=x', /node x not found/],
    ] as const) {
      const { code, err } = await shoal('ls', '-f', filter);
      assert.equal(code, 1);
      assert.match(err, error);
    }
  });

  it('are inspected by ID, by name, and by name and node', async () => {
    const inspect = (...args: string[]) =>
      lines('inspect', '-f', '{{.Node}} {{.Size}} {{.Tasks}} {{.Containers}}', ...args);
    const used = `node2 ${3 * 2 ** 30} [shop_db.1.task1shop_db] [debug]`;
    assert.deepEqual(await inspect('shop_data', 'volume4'), ['node1 0 [] []', used, 'node3 2048 [] []']);
    assert.deepEqual(await inspect('--node', 'node2', 'shop_data'), [used]);
    const absent = await shoal('inspect', '--node', 'node3', 'shop_data');
    assert.deepEqual(
      [absent.code, absent.err],
      [1, 'Error response from daemon: volume shop_data not found on node3\n'],
    );
    const { status, body } = await api.call('GET', '/shoal/volumes/shop_data');
    assert.deepEqual([status, /ambiguous .* on node1, node2/.test(body.message)], [400, true]);
    assert.deepEqual((await api.call('GET', '/shoal/volumes/files')).body.DiffersFor, ['web']);
  });

  it('are used by a service that is scaled to zero, and by the task of an anonymous one', async () => {
    await api.deploy(mounting('stopped', '', { Source: 'cold{{.Task.Slot}}' }));
    api.addVolume('node3', 'cold2', {}, { Owner: { ServiceName: 'stopped', Slot: 2 } });
    api.addVolume('node2', 'a'.repeat(64), { Anonymous: { TaskID: 'task1shop_db', Target: '/cache' } });
    const listed = await lines(
      'ls',
      '--no-size',
      '-f',
      'state=in-use',
      '--format',
      '{{printf "%.5s" .Name}} {{.Users}}',
    );
    assert.deepEqual(listed, ['aaaaa shop_db', 'cold2 stopped', 'shop_ shop_db']);
  });

  it('are listed without asking an engine, and then not called unused', async () => {
    await shoal('ls', '-q');
    assert.deepEqual(await lines('ls', '--no-size', '-f', 'name=old', '--format', '{{.Size}} {{.State}}'), [
      'N/A Unknown',
    ]);
    assert.deepEqual(
      engines.flatMap((engine) => engine.requestsWithoutPings),
      [],
    );
  });

  it('have no size on a node that is down or too slow, and say so', async () => {
    api.observeNode('node3', { Status: { State: 'down' } });
    const { handle } = engines[1]!;
    engines[1]!.handle = (request, response) =>
      request.url?.includes('/system/df') ? void clock.advance(10_000) : handle(request, response);
    const { out, err, code } = await shoal(
      'ls',
      '-f',
      'node=node2',
      '-f',
      'node=node3',
      '--format',
      '{{.Size}} {{.State}} {{.Users}}',
    );
    assert.deepEqual([code, out], [0, 'N/A Unknown \nN/A In use shop_db, debug (container)\nN/A Missing \n']);
    assert.equal(
      err,
      'Warning: sizes on node2 are not known: its engine did not respond in time\nWarning: sizes on node3 are not known: the node is down\n',
    );
    assert.deepEqual(engines[2]!.requestsWithoutPings, []);
  });

  it('get their size from an engine that is measuring for somebody else, once that is done', async () => {
    const { handle } = engines[2]!;
    const after = clock.after.bind(clock);
    clock.after = (delay_ms, call) => {
      if (delay_ms < 1000) setImmediate(() => clock.advance(delay_ms)); // pauses pass, the time limit does not
      return after(delay_ms, call);
    };
    let refusals = 2;
    engines[2]!.handle = (request, response) => {
      if (!request.url?.includes('/system/df') || refusals-- <= 0) return handle(request, response);
      response.writeHead(500).end('{"message":"a disk usage operation is already running"}');
    };
    assert.equal((await api.call('GET', '/shoal/volumes/old?usage=true')).body.Size, 2048);
  });

  it('are shown to a token for a stack only if they are the stack’s, without the names of other users', async () => {
    await api.deploy(mounting('backup', 'ops', { Source: 'shop_data' }));
    api.addTask('backup', 'node2');
    const token = await api.tokenOf('ci', 'view', 'shop');
    const { body, text } = await api.call('GET', '/shoal/volumes?usage=true', undefined, token);
    assert.deepEqual(body.Volumes.map(({ ID }: { ID: string }) => ID).sort(), [ids[1], ids[2], ids[4]]);
    assert.doesNotMatch(text, /backup|debug/);
    assert.equal((await api.call('GET', '/shoal/volumes/files', undefined, token)).status, 404);
  });

  it('have their secrets covered for who may only look', async () => {
    api.addVolume('node1', 'ssh', { Driver: 'sshfs', Options: { password: 'hunter2', port: '22' } });
    const { text } = await api.call('GET', '/shoal/volumes', undefined, await api.tokenOf('wall', 'view'));
    assert.doesNotMatch(text, /hunter2/);
    assert.match(text, /addr=10\.0\.0\.9,password=\*{8}/);
    assert.equal((await api.call('GET', '/shoal/volumes/files')).body.Options.o, nfs.o);
  });

  it('leave /volumes to the node’s engine', async () => {
    engines[0]!.handle = (_request, response) => response.end('of the engine');
    assert.equal((await api.call('GET', '/volumes')).text, 'of the engine');
  });
});
