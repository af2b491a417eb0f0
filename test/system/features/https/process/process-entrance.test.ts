import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { Agent } from 'node:http';
import { createServer } from 'node:net';
import { getPriority, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { MetricsRegistry } from '../../../../../src/api/metrics/metrics-registry.js';
import { entranceUser } from '../../../../../src/features/https/process/privileges.js';
import { healthPath } from '../../../../../src/features/https/proxy/health-path.js';
import { eventually } from '../../../../helpers/eventually.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';
import { freePort } from '../../../../helpers/net.js';
import { backendsOf, isRunning, useEntrances } from './entrance-fixture.js';

describe('the process of HTTP routes', () => {
  const fixture = useEntrances();
  const { daemon, desired, pids, task, ask } = fixture;

  it('exists only while there is a route, and has no root', async () => {
    const entrance = daemon();
    await entrance.apply(undefined, []);
    assert.deepEqual(readdirSync(fixture.root), []);
    assert.equal(entrance.state, null);

    const Challenges = [{ Token: 'token', KeyAuthorization: 'token.key' }];
    await entrance.apply(desired({ Challenges }), backendsOf(await task('one')));
    const Ports = Object.values(fixture.ports);
    assert.deepEqual(entrance.state, {
      Role: 'proxy',
      Ports,
      Address: '127.0.0.1',
      Problem: '',
      ChallengeTokens: ['token'],
    });
    assert.equal(await ask(), 'one 127.0.0.1');
    assert.equal(await ask({ host: '127.0.0.2' }), 'ECONNREFUSED');
    const [pid] = pids() as [number];
    const uid = process.getuid!() || entranceUser(readFileSync('/etc/passwd', 'utf8')).uid;
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8');
      assert.match(status, new RegExp(`^Uid:(\\s+${uid}){4}$`, 'm'));
      assert.match(status, /^CapPrm:\s+0+$/m);
      assert.ok(getPriority(Number(thread)) >= 0);
    }
    assert.equal(statSync(join(fixture.root, 'a')).mode & 0o777, 0o700);

    await entrance.apply(desired({ Role: 'off' }), []);
    assert.equal(entrance.state, null);
    assert.equal(await ask(), 'ECONNREFUSED');
    await eventually(() => !isRunning(pid));
  });

  it('names a task that left until its request is answered, counts requests, and logs them', async () => {
    const metrics = new MetricsRegistry();
    const archived: string[] = [];
    const accessLog = { add: (lines: readonly string[]) => archived.push(...lines) };
    const [entrance, one, two] = [daemon('a', { metrics, accessLog }), await task('one'), await task('two')];
    const http = desired({ LogsAccess: true });
    await entrance.apply(http, backendsOf(one));
    const held = ask({ path: '/held' });
    await eventually(() => one.held.length === 1);
    await entrance.apply(http, backendsOf(two));
    assert.deepEqual(entrance.drainingTasks(), ['one']);
    assert.equal(await ask(), 'two 127.0.0.1');
    const drained = new Promise<void>((resolve) => entrance.onDrained(resolve));
    one.held[0]!.end('late');
    assert.equal(await held, 'late');
    await drained;
    assert.deepEqual(entrance.drainingTasks(), []);

    const answered = async () =>
      /^shoal_http_responses_total.host="shop.test".*"2xx". (\d+)$/m.exec(await metrics.text())?.[1];
    assert.equal(await answered(), '2');
    await ask();
    const { tasks } = await entrance.takeTraffic();
    assert.equal(tasks.find(({ TaskID }) => TaskID === 'two')?.Requests, 2);
    assert.equal(await answered(), '3');
    await eventually(() => fixture.lines.some(({ request }) => String(request).includes('/held')));
    assert.equal(archived.length, 0);
    await entrance.apply(desired({ ArchivesAccess: true }), backendsOf(two));
    await ask({ path: '/archived?secret' });
    await eventually(() => archived.some((line) => line.includes('"/archived"')));
    assert.ok(!fixture.lines.some(({ request }) => String(request).includes('/archived')));

    const [pid] = pids() as [number];
    await entrance.close();
    assert.equal(existsSync(join(fixture.root, 'a')), false);
    await eventually(() => !isRunning(pid));
  });

  it('serves while the daemon restarts, and is adopted by the next', async () => {
    const first = daemon();
    await first.apply(desired(), backendsOf(await task('one')));
    const before = pids();
    await first.close({ isRestart: true });
    assert.equal(await ask(), 'one 127.0.0.1');
    const second = daemon();
    await eventually(() => second.state !== null);
    assert.deepEqual(second.state, first.state);
    assert.equal(await ask(), 'one 127.0.0.1');
    await second.apply(desired(), backendsOf(await task('two')));
    assert.equal(await ask(), 'two 127.0.0.1');
    await second.apply({ ...desired(), routes: new Map() }, []);
    assert.equal(await ask(), '404');
    assert.deepEqual(pids(), before);
  });

  it('ends when no daemon comes back', async () => {
    const entrance = daemon('a', { limits: { window_ms: 1 } });
    await entrance.apply(desired({ Role: 'forward' }), []);
    assert.equal(entrance.state?.Ports.length, 2);
    await entrance.close({ isRestart: true });
    await eventually(() => pids().length === 0);
  });

  it('is started again after a crash, and when it hangs', async () => {
    const clock = new ManualClock();
    const entrance = daemon('a', { clock });
    await entrance.apply(desired(), backendsOf(await task('one')));
    const isReplaced = (pid: number) =>
      !isRunning(pid) &&
      pids().length === 1 &&
      entrance.state?.Problem === '' &&
      fixture.lines.some((line) => line.pid === pids()[0]);
    const [first] = pids() as [number];
    process.kill(first, 'SIGKILL');
    await eventually(() => isReplaced(first));
    assert.equal(await ask(), 'one 127.0.0.1');

    const [second] = pids() as [number];
    process.kill(second, 'SIGSTOP');
    await clock.advance(121_000);
    await eventually(() => isReplaced(second));
    assert.equal(await ask(), 'one 127.0.0.1');
  });

  it('is replaced by that of another build without a lost request, and is configured and drained until it ends', async () => {
    const [one, two] = [await task('one'), await task('two')];
    let entrance = daemon('a', { build: '0' });
    await entrance.apply(desired(), backendsOf(one));
    const [oldest] = pids() as [number];
    const held = ask({ path: '/held' });
    await eventually(() => one.held.length === 1);

    const agent = new Agent({ keepAlive: true });
    const answers: string[] = [];
    let isLoading = true;
    const load = [{}, {}, { agent }, { agent }].map(async (how) => {
      while (isLoading) answers.push(await ask(how));
    });
    try {
      for (const build of ['1', '2', '3']) {
        await entrance.close({ isRestart: true });
        entrance = daemon('a', { build });
        await entrance.apply(desired(), backendsOf(two));
        assert.equal(entrance.state?.Problem, '');
        assert.ok(entrance.drainingTasks().includes('one'));
        const count = answers.length;
        await eventually(() => answers.length > count + 50);
      }
    } finally {
      isLoading = false;
      await Promise.all(load);
      agent.destroy();
    }
    assert.deepEqual(
      answers.filter((answer) => !/^(one|two) /.test(answer)),
      [],
    );
    assert.ok(isRunning(oldest));
    one.held[0]!.end('late');
    assert.equal(await held, 'late');
    await eventually(() => !isRunning(oldest) && pids().length === 1 && entrance.drainingTasks().length === 0);
  });

  it('says that a port is busy, takes it when it is free, and gives up one that is no longer wanted', async () => {
    const { PlainPort, SecurePort } = fixture.ports;
    const other = createServer().listen(SecurePort, '127.0.0.1');
    await once(other, 'listening');
    const [entrance, backends] = [daemon(), backendsOf(await task('one'))];
    try {
      await entrance.apply(desired(), backends);
      assert.deepEqual(entrance.state?.Ports, [PlainPort]);
      assert.match(entrance.state.Problem, new RegExp(`^another program listens on port ${SecurePort}:`));
      assert.equal(await ask(), 'one 127.0.0.1');
      assert.equal(await ask({ path: healthPath }), '503');
    } finally {
      other.close();
    }
    await eventually(() => entrance.state?.Problem === '');
    assert.deepEqual(entrance.state.Ports, [PlainPort, SecurePort]);

    entrance.setClosedPorts(['80/tcp', '443/tcp'].map((port) => ({ port, rule: 'drop', remedy: `ufw allow ${port}` })));
    assert.deepEqual(entrance.state.Firewall, { Rule: 'drop', Command: 'ufw allow 80/tcp && ufw allow 443/tcp' });
    entrance.setClosedPorts([]);
    assert.equal(entrance.state.Firewall, undefined);

    const port = await freePort();
    await entrance.apply(desired({ PlainPort: port }), backends);
    assert.equal(await ask({ port }), 'one 127.0.0.1');
    assert.equal(await ask(), 'ECONNREFUSED');
  });

  it('listens at all addresses of both families without a publish address', async () => {
    await daemon('a', { publishAddress: '' }).apply(desired(), backendsOf(await task('one')));
    const loopbacks = Object.values(networkInterfaces()).flatMap((own) =>
      own!.filter(({ address }) => ['127.0.0.1', '::1'].includes(address)),
    );
    assert.ok(loopbacks.length > 0);
    for (const { address } of loopbacks) assert.equal(await ask({ host: address }), `one ${address}`);
  });

  it('is reached through a node that forwards, which passes on the address of the client and finds the proxy that listens', async () => {
    const one = await task('one');
    const proxy = daemon('a', { publishAddress: '127.0.0.3' });
    const forwarder = daemon('b');
    const Proxies = ['127.0.0.2', '127.0.0.3'].map((Address) => ({ NodeID: Address, Address }));
    await Promise.all([
      proxy.apply(desired(), backendsOf(one)),
      forwarder.apply(desired({ Role: 'forward', Proxies }), []),
    ]);
    for (let count = 0; count < 4; count++) assert.equal(await ask({ localAddress: '127.0.0.9' }), 'one 127.0.0.9');
    assert.equal(await ask({ path: healthPath }), 'ok\n');

    // They change roles, while a request is in progress.
    const held = ask({ path: '/held' });
    await eventually(() => one.held.length === 1);
    await forwarder.apply(desired(), backendsOf(one));
    await proxy.apply(desired({ Role: 'forward', Proxies: [{ NodeID: 'b', Address: '127.0.0.1' }] }), []);
    assert.equal(await ask({ host: '127.0.0.3', localAddress: '127.0.0.9' }), 'one 127.0.0.9');
    assert.deepEqual(proxy.drainingTasks(), ['one']);
    one.held[0]!.end('late');
    assert.equal(await held, 'late');
    await eventually(() => pids('a').length === 1 && pids('b').length === 1 && proxy.drainingTasks().length === 0);
  });

  it('cannot run without a tmpfs, which the node reports', async () => {
    const entrance = daemon('a', { directory: undefined });
    await entrance.apply(desired(), []);
    assert.deepEqual(entrance.state?.Ports, []);
    assert.match(entrance.state.Problem, /does not start: the node has no tmpfs/);
  });
});
