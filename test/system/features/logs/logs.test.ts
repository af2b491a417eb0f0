import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { credentials } from '@grpc/grpc-js';
import { createLogger } from 'winston';
import { EntranceLog } from '../../../../src/features/https/entrance/entrance-reports.js';
import { settingsByRole } from '../../../../src/features/https/publishing/settings.js';
import { buildLabels } from '../../../../src/model/feature-level.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import type { NodeInit, ToNode } from '../../../../src/model/types.js';
import { matchTimeout_ms } from '../../../../src/worker/logs/pattern-thread.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { eventually } from '../../../helpers/eventually.js';
import { LoggingNode, loggedAt } from '../../../helpers/logging-node.js';
import { localNodeID } from '../../../helpers/memory-backend.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';
import { tokenClient } from '../../../helpers/token-client.js';

describe('logs on nodes', () => {
  let api: ApiFixture;
  let nodes: LoggingNode[];
  let one: LoggingNode;
  let two: LoggingNode;
  let web: string;
  async function addNode(ID: string, more: NodeInit = {}) {
    const Description = { Hostname: ID, Engine: { Labels: buildLabels() } };
    api.backend.addNode({ Description, Spec: { Labels: { 'shoal.http': 'proxy' } }, ...more, ID }, ID);
    nodes.push(await new LoggingNode(api, ID).start());
    return nodes.at(-1)!;
  }
  const create = async (name: string, stack: string): Promise<string> =>
    (await api.call('POST', '/services/create', smallSpec(name, { Labels: { [stackLabel]: stack } }))).body.ID;
  const run = (line: string) => cli({ host: `unix://${api.socket}` }, line.split(' '));
  async function output(line: string) {
    const { code, out, err } = await run(line);
    assert.deepEqual([code, err], [0, '']);
    return out;
  }
  const words = async (flags = '--tail all') =>
    (await output(`service logs --raw ${flags} web`)).trim().replace(/\s+/g, ' ');
  /** Each word ends with its second. */
  const lines = (text: string) => text.split(' ').map((word) => [Number(word.slice(1)), `${word}\n`] as const);
  const files = () =>
    readdirSync(join(one.stateDirectory, 'logs')).map((name) => join(one.stateDirectory, 'logs', name));
  async function runAs(Stack: string, line: string) {
    const { out: token } = await run(`token create --role view --stack ${Stack} t${randomBytes(4).toString('hex')}`);
    const client = await tokenClient(api, token.trim());
    return cli(client, line.split(' '), client);
  }
  function follow(path: string) {
    const abort = new AbortController();
    const seen = { text: '', stop: () => abort.abort() };
    (async () => {
      for await (const chunk of api.stream(path, abort.signal)) seen.text += chunk;
    })().catch(() => {});
    return seen;
  }

  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    api.backend.endpointOf = ({ ID }) => ({
      address: nodes.find(({ id }) => id === ID)!.address,
      credentials: credentials.createInsecure(),
    });
    nodes = [await new LoggingNode(api, localNodeID).start()];
    [one, two] = [await addNode('one'), await addNode('two')];
    web = await create('web', 'shop');
  });
  afterEach(async () => {
    for (const node of nodes) await node.stop();
    await api.stop();
  });

  it('divide the log of a reused container among its tasks, before and after it is removed', async () => {
    one.run('first', lines('a1 a2 b4 b5'));
    await one.reuse('first', 3, 'second');
    const ofTask = (line: string) => output(`service logs --raw ${line}`);
    for (const remove of [() => {}, () => one.end('first')]) {
      await remove();
      assert.equal(await words(), 'a1 a2 b4 b5');
      assert.deepEqual([await ofTask('--tail 1 first'), await ofTask('second')], ['a2\n', 'b4\nb5\n']);
    }
  });

  describe('the logs of a service', () => {
    it('outlive its tasks and the daemon, in order of time and with their names', async () => {
      await one.archive('a', lines('a1 a4'));
      await one.archive('b', lines('b2 b5'));
      await two.archive('c', lines('c3'));
      two.run('d', lines('d6'));
      await one.stop();
      await one.start();
      assert.equal(await words(), 'a1 b2 c3 a4 b5 d6');
      assert.equal(await words('--tail 1'), 'c3 b5 d6');
      assert.equal(await output('stack logs --grep c shop'), 'web.1.c@two    | c3\n');
    });

    it('have only tasks that still exist for Docker’s client, also if their containers were pruned', async () => {
      await one.archive('a', lines('a1'));
      one.run('b', lines('b2'));
      await one.end('b');
      assert.deepEqual((await api.call('GET', '/services/web/logs?stdout=1')).text.match(/\w+/g), ['b2']);
      assert.equal(await words(), 'a1 b2');
    });

    it('have each line once if a container is copied again', async () => {
      await one.archive('a', lines('a1'));
      await one.archive('a', lines('a1 a2'));
      assert.equal(await words(), 'a1 a2');
    });

    it('keep the good release and the newest crash through a crash loop, within 2 % of the disk', async () => {
      one.disk.blocks = 2_000;
      await one.archive('good', [[0, `good ${randomBytes(60_000).toString('hex')}\n`]]);
      for (let at = 1; at <= 12; at++)
        await one.archive(
          `bad${at}`,
          [[at, `bad${at} ${randomBytes(14_000).toString('hex')}\n`]],
          at % 2 ? 'failed' : 'complete',
        );
      assert.deepEqual((await words()).match(/\b\w{4,5}\b/g), ['good', 'bad11', 'bad12']);
      assert.ok(files().reduce((sum, file) => sum + statSync(file).size, 0) <= 2_000 * 4096 * 0.02);
    });

    it('expire after seven days', async () => {
      await one.archive('a', lines('a1'));
      for (const [days, kept] of [
        [6.9, 'a1'],
        [0.1, ''],
      ] as const) {
        one.clock.skip(days * 86_400_000);
        await one.clock.advance(0);
        assert.equal(await words(), kept);
      }
      assert.deepEqual(files(), []);
    });

    it('leave the disk’s reserve alone, survive a damaged file, and report both', async () => {
      await one.archive('a', lines('a1'));
      writeFileSync(files()[0]!, 'damaged');
      await one.archive('b', lines('b2'));
      one.disk.bavail = 10;
      await one.archive('c', lines('c3'));
      assert.match(one.limitations.list()[0]!.Reason, /not enough disk space/);
      assert.equal(await words(), 'b2');
      assert.match(one.limitations.list()[0]!.Reason, /cannot read/);
    });

    it('are not archived without the setting', async () => {
      one.feature.receive!({ Assignments: {} } as ToNode);
      await one.archive('a', lines('a1'));
      assert.deepEqual(readdirSync(one.stateDirectory), []);
    });

    for (const place of ['an archive', 'a container']) {
      it(`are filtered before their tail is taken, in ${place}`, async () => {
        const log = [...lines('a1 b2 a3 b4 a5 b6'), [7, 'x'.repeat(16_384)] as const, [7, 'y\n'] as const];
        api.backend.engines.clear(); // the manager must leave the search to the node
        if (place === 'an archive') await one.archive('a', log);
        else one.run('a', log);
        assert.equal(await words('--grep (?i)^A\\d$ --tail 2'), 'a3 a5');
        assert.equal(await words(`--until ${loggedAt(3)} --tail 2`), 'b2 a3');
        assert.equal(await words(`--since ${loggedAt(2)} --until ${loggedAt(4)} --grep a`), 'a3');
        assert.equal((await words('--grep xy')).length, 16_385);
      });
    }

    it('are followed with a pattern after their past, also with a terminal', async () => {
      await two.archive('a', lines('x1 y2'));
      one.run(
        'b',
        [
          [3, 'x3\r\n'],
          [4, 'x4\r\n'],
          [5, 'y5\r\n'],
        ],
        true,
      );
      const seen = follow('/services/web/logs?stdout=1&archive=1&follow=1&tail=1&grep=x.$');
      await eventually(() => seen.text.includes('x4'));
      for (const line of lines('y6 x7')) one.containers.get('b')!.write!(line);
      await eventually(() => seen.text.includes('x7'));
      seen.stop();
      assert.deepEqual(seen.text.match(/\w+/g), ['x1', 'x4', 'x7']);
    });

    it('end with an error at a pattern that never finishes, while the node keeps responding', async () => {
      one.run('a', [[1, `${'a'.repeat(60)}!\n`]]);
      const timers = one.clock.waiting;
      let isOver = false;
      const result = run('service logs --follow --grep (a+)+$ web').finally(() => (isOver = true));
      await eventually(() => one.clock.waiting > timers);
      assert.match(await words(`--until ${loggedAt(9)} --tail 1`), /a!/);
      await eventually(() => one.clock.advance(matchTimeout_ms).then(() => isOver), 'the search has ended');
      assert.match((await result).err, /the pattern takes too long/);
      assert.match(await words('--grep !'), /a!/);
    });

    it('name a node that is down, without failing', async () => {
      await addNode('lost', { Status: { State: 'down' } });
      await one.archive('a', lines('a1'));
      const err = 'warning: older logs on node lost may be missing: the node is down\n';
      assert.deepEqual(await run('service logs --raw web'), { code: 0, out: 'a1\n', err });
    });

    it('are hidden from other stacks, and pass only to the next service of that name in their stack', async () => {
      await one.archive('a', lines('a1'));
      assert.equal((await runAs('shop', 'service logs --raw web')).out, 'a1\n');
      assert.match((await runAs('blog', 'service logs web')).err, /no such task or service/);
      await api.call('DELETE', '/services/web');
      await create('web', 'blog');
      assert.deepEqual(await runAs('blog', 'service logs web'), { code: 0, out: '', err: '' });
      await one.archive('b', lines('b2'));
      await api.call('DELETE', '/services/web');
      await one.stop();
      await one.start();
      for (const name of ['web', 'db']) await create(name, 'shop');
      assert.equal((await runAs('shop', 'stack logs shop')).out, 'web.1.a@one    | a1\n');
    });

    it('leave a stack together with a service that moves to another, also once its name is no longer reserved', async () => {
      one.run('a', lines('a1'));
      await run(`service update -d --label-add ${stackLabel}=blog web`);
      await one.end('a');
      assert.equal((await runAs('blog', 'service logs --raw web')).out, 'a1\n');
      await api.call('DELETE', '/services/web');
      await create('web', 'shop');
      assert.deepEqual(await runAs('shop', 'service logs web'), { code: 0, out: '', err: '' });
      one.clock.skip(7 * 86_400_000 - 3_600_000); // the task ended 50 minutes ago
      for (const { ID } of [...api.backend.view.list('Reservation')])
        api.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Reservation', ID }] });
      assert.deepEqual([await words(), files().length], ['', 1]);
    });

    it('end with a service that has no stack', async () => {
      for (const task of ['a', 'b']) {
        await api.call('DELETE', '/services/web');
        await api.call('POST', '/services/create', smallSpec('web'));
        await one.archive(task, lines(`${task}1`));
      }
      assert.equal(await words(), 'b1');
    });

    it('refuse filters that cannot work', async () => {
      assert.match((await run('service logs --grep ( web')).err, /grep: Invalid regular expression/);
      assert.match((await run('service logs --until x web')).err, /invalid value for "until"/);
      assert.match((await run('service logs -f --until 1h web')).err, /cannot be combined/);
      assert.match((await run('route logs --since 1h --until 2h')).err, /must be later/);
    });
  });

  describe('the access log', () => {
    const serve = ({ logs }: LoggingNode, second: number, service_id?: string, host = 'shop.test') =>
      logs.access.add([
        JSON.stringify({ time: loggedAt(second), host, path: `/${second}`, service_id, agent: '\x9b' }),
      ]);
    const paths = (text: string) => text.match(/\/\d/g)?.join('');
    beforeEach(() => output(`node update --label-add shoal.http=off ${localNodeID}`));

    it('has the requests of all proxies, by service, hostname, time and pattern', async () => {
      serve(one, 1, web);
      serve(two, 2, undefined, 'Other.test:80');
      assert.equal(paths(await output('route logs')), '/1/2');
      serve(one, 3, web);
      const expected = {
        web: '/1/3',
        'other.test': '/2',
        '*.test': '/1/2/3',
        '-n 1 web': '/3',
        [`--until ${loggedAt(2)}`]: '/1/2',
      };
      for (const [flags, found] of Object.entries(expected))
        assert.equal(paths(await output(`route logs ${flags}`)), found);
      const line = await output('route logs --grep /3');
      assert.equal(JSON.parse(line).node, 'one');
      assert.ok(!line.includes('\x9b'));
      assert.match((await run('route logs none')).err, /service none not found/);
    });

    it('counts the requests that a busy proxy has left out', async () => {
      const log = new EntranceLog(createLogger({ silent: true }), one.clock, one.logs.access);
      log.write({ access: ['not JSON'], messages: [], dropped: 7, destinations: { daemonLog: false, archive: true } });
      await one.clock.advance(10_000);
      for (const name of ['web', 'shop.test']) assert.equal(JSON.parse(await output(`route logs ${name}`)).dropped, 7);
    });

    it('has no credentials from URLs', async () => {
      const kept = {
        '/cart;jsessionid=secret/1': '/cart/1',
        '/in;a#token=se/cret': '/in',
        'ftp://ann:secret@shop.test/': 'shop.test/',
        '/reset/MQ/c5k2xa-0f3b9d7e41a6c8d2b5e7f9a1c3d5e7f9/': '/reset/MQ/c5k2***/',
        '/hooks/1b9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed': '/hooks/1b9d***',
        '/invite/xQzT_kLmW-aBcDeFgHiJ.json': '/invite/xQzT***.json',
        '/blog/Top-10-walks-of-2026': '/blog/Top-10-walks-of-2026',
        '/users/@ann': '/users/@ann',
      };
      for (const [given, expected] of Object.entries(kept)) {
        one.logs.access.add([JSON.stringify({ time: loggedAt(1), host: 'ann:secret@shop.test', path: given })]);
        const { host, path } = JSON.parse(await output('route logs -n 1'));
        assert.deepEqual([host, path], ['shop.test', expected]);
      }
    });

    it('shows a stack token only the requests to its present services', async () => {
      serve(one, 1, web);
      serve(one, 2);
      await api.call('DELETE', '/services/web');
      serve(one, 3, await create('web', 'blog'));
      assert.equal(paths((await runAs('blog', 'route logs shop.test')).out), '/3');
      assert.deepEqual(await runAs('shop', 'route logs'), { code: 0, out: '', err: '' });
    });

    it('is followed through a restart of the daemon, with each line once', async () => {
      serve(one, 1);
      const seen = follow('/shoal/http-routes/logs?follow=1');
      await eventually(() => seen.text.includes('/1'));
      serve(one, 2);
      await eventually(() => seen.text.includes('/2'));
      await one.stop();
      serve(await one.start(), 3);
      await eventually(() => seen.text.includes('/3'));
      seen.stop();
      assert.equal(paths(seen.text), '/1/2/3');
    });

    it('prints what it has, and fails with the proxies that are down', async () => {
      await addNode('lost', { Status: { State: 'down' } });
      serve(one, 1);
      const { code, out, err } = await run('route logs');
      assert.deepEqual([code, paths(out)], [1, '/1']);
      assert.match(err, /node lost: the node is down/);
    });

    it('is off on request or without the archive, and says how to turn it on', async () => {
      const isOn = () => settingsByRole(api.backend.view).proxy.ArchivesAccess === true;
      assert.ok(isOn());
      await output('swarm update --http-access-log off');
      assert.ok(!isOn());
      await output(argumentsIn((await run('route logs')).err).join(' '));
      assert.ok(isOn());
      await output('swarm update --log-archive off');
      assert.deepEqual([isOn(), settingsByRole(api.backend.view).proxy.LogsAccess], [false, true]);
      await output(argumentsIn((await run('route logs')).err).join(' '));
      assert.ok(isOn());
    });
  });
});
