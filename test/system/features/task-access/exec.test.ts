import assert from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createClient } from '../../../../src/cli/base/client/client.js';
import type { CommandContext } from '../../../../src/cli/base/context.js';
import { runCommandLine } from '../../../../src/cli/program.js';
import { processHeader, processProtocol } from '../../../../src/features/task-access/process/protocol.js';
import { seededRandom } from '../../../../src/model/random.js';
import { cli } from '../../../helpers/cli.js';
import { eventually } from '../../../helpers/eventually.js';
import { containerOf, ExecCluster, outputFrame } from '../../../helpers/exec-cluster.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { firstSeed, scaled } from '../../../helpers/seeds.js';

const running = { Running: true, ExitCode: null, Pid: 7 };

describe('shoal exec', () => {
  let cluster: ExecCluster;
  beforeEach(async () => {
    cluster = await new ExecCluster().start();
    await cluster.addService('shop_db', { task1: {} });
  });
  afterEach(() => cluster.api.stop());

  const connect = (body: unknown, headers = {}, reference = 'shop_db') =>
    createClient(cluster.host).upgrade(
      `/shoal/tasks/${reference}/exec`,
      processProtocol,
      { ...headers, [processHeader]: btoa(JSON.stringify(body)) },
      'GET',
    );
  const withToken = async (Name: string, Role: string, Stack = '') => {
    const { body } = await cluster.api.call('POST', '/shoal/tokens/create', { Name, Role, Stack });
    return { Authorization: `Bearer ${body.Token}` };
  };
  const advanceUntil = (step_ms: number, isDone: () => boolean) =>
    eventually(() => cluster.clock.advance(step_ms).then(isDone), String(isDone));
  const hasHungUp = () => cluster.created.some(({ Cmd }) => Cmd[2]?.includes('kill -HUP'));

  it('ends the input, keeps output and errors apart, and exits with the code of the command', async () => {
    cluster.state = { ExitCode: 3, Pid: 7 };
    cluster.play = (stream) => {
      stream
        .on('data', (chunk) => stream.write(outputFrame(chunk)))
        .on('end', () => stream.end(outputFrame('done', 2)));
    };
    const input = 'row\n'.repeat(1_000_000);
    const { code, out, err } = await cluster.exec(['shop_db', 'cat'], { input });
    assert.deepEqual([code, out === input, err], [3, true, 'done']);
  });

  it('ends with a command that leaves its input unread', async () => {
    cluster.play = (stream) => stream.once('data', () => stream.pause().end(outputFrame('enough')));
    assert.deepEqual(await cluster.exec(['shop_db', 'head'], { input: 'y'.repeat(8e6) }), {
      code: 0,
      out: 'enough',
      err: '',
    });
  });

  it('takes the flags of docker exec before the service, and leaves all after it to the command', async () => {
    const flags = '-it -u web -w /srv -e A=2 -e OWN --env-file vars'.split(' ');
    const files = { vars: Buffer.from('\ufeffA=1\r\nB=1\r\n', 'utf16le') };
    await cluster.exec([...flags, 'shop_db', '--', 'psql', '-u', '--help', '--', 'a\nb'], { files, env: { OWN: 'x' } });
    const [{ Cmd, User, WorkingDir, Env, Tty }] = cluster.created;
    assert.deepEqual(
      [Cmd, User, WorkingDir, Env.slice(0, -1), Tty],
      [['psql', '-u', '--help', '--', 'a\nb'], 'web', '/srv', ['A=2', 'B=1', 'OWN=x'], false],
    );
  });

  it('starts nothing for misplaced options, a relative directory, or a command beyond the limit', async () => {
    assert.match((await cluster.exec(['shop_db', '-it', 'sh'])).err, /options go before the service/);
    assert.match((await cluster.exec(['-w', 'srv', 'shop_db'])).err, /must be an absolute path/);
    assert.match((await cluster.exec(['shop_db', 'x'.repeat(93_000)])).err, /larger than 90 KiB/);
    for (const body of [[], { Cmd: 'ls' }, { Env: [1] }, { Terminal: { columns: 0, rows: 1 } }])
      await assert.rejects(connect(body), { status: 400 });
    assert.deepEqual(cluster.created, []);
    assert.equal((await cluster.exec(['shop_db', 'x'.repeat(92_000)])).code, 0);
  });

  it('says on standard error that an image has no shell, but passes the same words of a process on', async () => {
    const words = 'OCI runtime exec failed: exec: "sh": executable file not found in $PATH: unknown\r\n';
    cluster.play = (stream) => stream.resume().end(outputFrame(words));
    assert.deepEqual(await cluster.exec(['shop_db']), { code: 0, out: words, err: '' });
    cluster.state = { ExitCode: 126, Pid: 0 };
    const { code, out, err } = await cluster.exec(['shop_db']);
    assert.deepEqual([code, out], [127, '']);
    assert.match(err, /the image of shop_db.1 has no shell/);
  });

  it('fails when the output ends and the engine has no exit code', async () => {
    for (cluster.state of [{ message: 'no such exec' }, { ExitCode: null }, { ...running, ExitCode: 0 }]) {
      const { code, err } = await cluster.exec(['shop_db', 'true']);
      assert.match(err, /on node node2 was lost, so the result of the command is unknown/);
      assert.equal(code, 1);
    }
  });

  it('fails when the daemon stops', async () => {
    cluster.play = () => void cluster.api.server.close();
    const { code, err } = await cluster.exec(['shop_db', 'true']);
    assert.match(err, /Shoal daemon at .* was lost, so the result of the command is unknown/);
    assert.equal(code, 1);
  });

  it('fails after a minute without a word from the daemon', async () => {
    const clock = new ManualClock();
    const streams = { input: new PassThrough(), out: new PassThrough(), err: new PassThrough() };
    const context = { ...streams, clock, client: createClient(cluster.host), close() {} } as unknown as CommandContext;
    cluster.play = (stream) => stream.write(outputFrame('started'));
    const ended = runCommandLine(['exec', 'shop_db', 'sleep'], () => context);
    await once(streams.out, 'data');
    await clock.advance(60_000);
    assert.equal(await ended, 1);
  });

  it('fails when the node falls silent, although nothing marks it as down', async () => {
    let err = '';
    void cluster.exec(['shop_db', 'sleep']).then((result) => (err = `${result.code} ${result.err}`));
    await cluster.nextStream();
    cluster.api.backend.engines.delete('far');
    await advanceUntil(5_000, () => err !== '');
    assert.equal(err, '1 node node2, where shop_db.1 runs, does not respond\n');
    assert.match((await cluster.exec(['shop_db'])).err, /cannot reach node node2/);
  });

  it('says that a Docker Engine does not have it', async () => {
    const engine = await cluster.api.addEngine('plain');
    engine.handle = (_request, response) => response.writeHead(404).end('{"message":"page not found"}');
    assert.match((await cli({ host: `unix://${engine.path}` }, ['exec', 'web'])).err, /it is a Docker Engine/);
  });

  it('needs the role operate, and tells a token nothing of other stacks', async () => {
    await assert.rejects(connect({}, await withToken('viewer', 'view')), /needs the role operate/);
    const other = await withToken('other', 'operate', 'blog');
    for (const name of ['shop_db', 'task1', 'db', 'shop_db.1.task1'])
      await assert.rejects(
        connect({}, other, name),
        name.includes('.') ? /service \w+ not found$/ : /no such service or task: \w+$/,
      );
    assert.deepEqual(cluster.created, []);
  });

  it('works without a quorum, for admins only', async () => {
    const token = await withToken('ci', 'operate');
    cluster.api.backend.hasLeader = false;
    assert.equal((await cluster.exec(['shop_db', 'true'])).code, 0);
    await assert.rejects(connect({}, token), { code: 'no-leader' });
  });

  it('signals the command of a revoked token as its user, without ending its input first', async () => {
    cluster.state = running;
    const started = cluster.nextStream();
    await connect({ AttachStdin: true, User: 'web' }, await withToken('ci', 'operate', 'shop'));
    const stream = (await started).resume();
    await cluster.api.call('DELETE', '/shoal/tokens/ci');
    await eventually(hasHungUp);
    assert.deepEqual([cluster.created[1].User, stream.readableEnded], ['web', false]);
  });

  it('notices that a client has gone while the command reads none of its input', async () => {
    cluster.state = running;
    const [stream, connection] = await Promise.all([cluster.nextStream(), connect({ AttachStdin: true })]);
    for (let count = 0; count < 8; count++) connection.write(outputFrame(Buffer.alloc(1e6), 0));
    await once(stream, 'readable');
    connection.destroy();
    await advanceUntil(5_000, hasHungUp);
  });

  for (const [engine, state] of [
    ['says so', { ExitCode: 0 }],
    ['does not respond meanwhile', undefined],
  ] as const) {
    it(`makes a command wait for a slow client, but takes the rest once it has ended and the engine ${engine}`, async () => {
      cluster.state = running;
      const [stream, connection] = await Promise.all([cluster.nextStream(), connect({})]);
      for (let count = 0; count < 200; count++) stream.write(outputFrame(Buffer.alloc(30_000)));
      await advanceUntil(400, () => cluster.engine.requests.filter(({ url }) => url.endsWith('/json')).length > 2);
      assert.ok(stream.writableLength > 0);
      cluster.state = state;
      await advanceUntil(400, () => stream.writableLength === 0);
      cluster.state = { ExitCode: 0 };
      stream.end();
      const received = await buffer(connection);
      assert.ok(received.length > 6e6 && String(received.subarray(-20)).endsWith('{"exitCode":0}'));
    });
  }

  it('passes on exactly the input, however it is split and whatever control messages come between', async () => {
    const { below } = seededRandom(firstSeed);
    const noise = () => Buffer.from(Array.from({ length: 1 + below(200) }, () => below(256)));
    for (let round = 0; round < scaled(10); round++) {
      const [stream, connection] = await Promise.all([cluster.nextStream(), connect({ AttachStdin: true })]);
      const parts = Array.from({ length: below(20) }, noise);
      const junk = () => outputFrame(['null', '[]', '{"rows":{}}'][below(6)] ?? noise(), 1 + below(3));
      let rest = Buffer.concat([...parts, '', 'too late'].flatMap((part) => [junk(), outputFrame(part, 0)]));
      for (let size = 1; rest.length > 0; rest = rest.subarray(size), size = 1 + below(100)) {
        connection.write(rest.subarray(0, size));
        await new Promise(setImmediate);
      }
      assert.deepEqual(await buffer(stream), Buffer.concat(parts));
      connection.destroy();
    }
  });

  it('is recorded as an event, as docker exec is, without arguments and variables', async () => {
    await cluster.exec(['-e', 'PGPASSWORD=hunter2', 'shop_db', 'psql', 'password=hunter2']);
    for (const name of [containerOf('task1').slice(0, 12), 'shop_db.1.task1'])
      await cluster.api.call('POST', `/containers/${name}/exec`, { Cmd: ['mysql', '-phunter2'] });
    await cluster.clock.advance(5_000);
    (await cluster.api.addEngine()).handle = (_request, response) => response.end();
    const filters = encodeURIComponent('{"type":["service"],"event":["exec"]}');
    const { text } = await cluster.api.call(
      'GET',
      `/events?since=1&until=${cluster.clock.now() / 1000 - 1}&filters=${filters}`,
    );
    const events = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).Actor.Attributes);
    assert.deepEqual(
      events.map((event) => `${event['task.name']} ${event.command}`),
      ['shop_db.1 psql', 'shop_db.1 mysql', 'shop_db.1 mysql'],
    );
    assert.doesNotMatch(text + JSON.stringify(cluster.api.logged), /hunter2/);
  });
});
