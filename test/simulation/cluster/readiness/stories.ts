import assert from 'node:assert/strict';
import type { Story } from '../stories.js';
import { Owner, variablesOf } from './owner.js';

/** Each title continues "a service without a health check". */
export const readinessStories: Story[] = [];

function story(title: string, steps: (owner: Owner) => Promise<void>, cluster = {}): void {
  readinessStories.push({
    title,
    async play(world) {
      const owner = new Owner(world, { managers: 1, ...cluster });
      await owner.found();
      await steps(owner);
    },
  });
}

const loopback = '--env-add ADDRESS=127.0.0.1';
const cause = /listens on 127.0.0.1:80, but published port 8080 points to port 80/;

/** Returns once its first task runs: the old one may drain for some seconds. */
async function startRelease(owner: Owner, flags: string): Promise<void> {
  await owner.update(`-d ${flags}`);
  const hasStarted = () =>
    owner.tasks.some(({ SpecVersion, Status }) => SpecVersion === owner.service.SpecVersion && Status?.RunningAt);
  for (let waited_s = 0; waited_s < 20 && !hasStarted(); waited_s++) await owner.wait(1);
}

for (const flags of ['--update-monitor 60s', '--canary-replicas 1']) {
  story(`fails an update whose new task has crashed and was restarted without a manager (${flags})`, async (owner) => {
    const [manager, worker] = [owner.hosts[0]!, owner.hosts[1]!];
    await owner.create('--replicas 2 --constraint node.role==worker');
    await startRelease(owner, `--env-add NEW=1 --update-delay 60s ${flags}`);
    await owner.wait(5);
    manager.kill();
    const updated = () => worker.engine.running().filter((one) => variablesOf(one).NEW);
    worker.engine.exit(updated()[0]!.id, 1);
    await owner.wait(120);
    assert.equal(updated().length, 1);
    manager.start();
    await owner.wait(30);
    assert.equal(owner.service.UpdateStatus?.State, 'paused');
    assert.match(await owner.shoal('service ps --no-trunc web'), /restarted 1 time without a manager/);
  });
}

for (const [setting, running] of [
  ['on', 1],
  ['off', 0],
] as const) {
  story(`has ${running} task after a crash without a manager, with --local-restarts ${setting}`, async (owner) => {
    await owner.create('--constraint node.role==worker');
    for (const value of ['off', setting]) await owner.setLabel('shoal.local-restarts', value);
    owner.hosts[0]!.kill();
    const { engine } = owner.hosts[1]!;
    engine.exit(engine.running()[0]!.id, 1);
    await owner.wait(20);
    assert.equal(engine.running().length, running);
  });
}

for (const [next, isLeft] of [
  ['--force', true],
  ['--force --connection-hold 0s', false],
  ['--rollback', false],
] as const) {
  story(`${isLeft ? 'serves' : 'does not wait for'} the clients of a gap of 20 s before ${next}`, async (owner) => {
    await owner.create();
    await owner.update('--env-add START=20 --update-monitor 1s');
    const [serving] = owner.endpoints;
    const { gap_s } = owner; // includes up to 10 s for the old task's requests
    assert.ok(gap_s >= 20 && gap_s < 33, `the gap lasted ${gap_s} s`);
    await owner.update(`-d ${next}`);
    await owner.wait(isLeft ? gap_s - 5 : 15);
    assert.equal(owner.endpoints.includes(serving!), isLeft);
    await owner.wait(10);
    assert.equal(owner.endpoints.includes(serving!), false);
  });
}

for (const [flags, fewest] of [
  ['--replicas 3', 2],
  ['--update-order start-first', 1],
] as const) {
  story(`keeps serving through an update with a start of 20 s (${flags})`, async (owner) => {
    await owner.create(flags);
    await owner.update('--env-add START=20');
    assert.deepEqual([owner.fewestEndpoints, owner.hasRoutedToClosedPort, owner.problems], [fewest, false, '']);
  });

  story(`shows within 30 s why a release does not listen, and pauses it after 5 minutes (${flags})`, async (owner) => {
    await owner.create(flags);
    await startRelease(owner, loopback);
    await owner.wait(29);
    assert.match(owner.problems, cause);
    await owner.wait(260);
    assert.equal(owner.service.UpdateStatus?.State, 'updating');
    await owner.wait(20);
    assert.match(owner.problems, /is paused.*listens on 127.0.0.1:80/);
    await owner.update('--listen-timeout 10s --env-add ADDRESS=127.0.0.2', 1);
    await owner.update('--env-rm ADDRESS');
    assert.deepEqual([owner.fewestEndpoints, owner.hasRoutedToClosedPort, owner.problems], [fewest, false, '']);
  });
}

story('rolls back its only replica, and exits with 1 and the cause', async (owner) => {
  await owner.create('--listen-timeout 10s --update-failure-action rollback');
  assert.match(await owner.update(loopback, 1), cause);
  await owner.wait(10);
  assert.deepEqual([owner.service.UpdateStatus?.State, owner.endpoints.length], ['rollback_completed', 1]);
});

story('fails a release that crashes after the monitor period, but before it listens', async (owner) => {
  await owner.create('--replicas 3');
  await owner.update('-d --env-add START=60');
  await owner.wait(20);
  for (const { engine } of owner.hosts)
    for (const one of engine.running()) if (variablesOf(one).START) engine.exit(one.id, 1);
  await owner.wait(10);
  assert.deepEqual([owner.service.UpdateStatus?.State, owner.fewestEndpoints], ['paused', 2]);
});

for (const [flags, code, fewest] of [
  ['--replicas 3', 0, 2],
  ['--replicas 3', 1, 2],
  ['--replicas 3 --update-order start-first', 1, 3],
] as const) {
  story(`fails a release that exits with ${code} before it listens, however often (${flags})`, async (owner) => {
    await owner.create(flags);
    for (const pause_s of [2, 8, 30]) {
      await owner.update(`--env-add START=999 --env-add EXIT=${code}`, 1);
      await owner.wait(pause_s);
    }
    assert.equal(owner.fewestEndpoints, fewest);
    await owner.shoal('service rollback web');
    assert.deepEqual([owner.endpoints.length, owner.problems], [3, '']);
  });
}

story('is reported if it keeps exiting with 0 before it listens where its route leads', async (owner) => {
  await owner.create('-e START=999 -e EXIT=0 -l shoal.http.host=web.test -l shoal.http.plain=serve --http-port 80');
  await owner.wait(60);
  assert.match(owner.problems, /exited with code 0/);
});

story('continues a repeated update once the crashing task listens', async (owner) => {
  await owner.create('--replicas 3');
  await owner.update('-d --env-add START=10');
  await owner.wait(5);
  for (const { engine } of owner.hosts)
    for (const one of engine.running()) if (variablesOf(one).START) engine.exit(one.id, 1);
  await owner.wait(2);
  await owner.update('--env-add START=10');
  assert.deepEqual([owner.fewestEndpoints, owner.endpoints.length], [2, 3]);
});

story('sends nothing to the replicas that a broken release adds', async (owner) => {
  await owner.create('--update-order start-first --listen-timeout 70s');
  await owner.update(`--replicas 3 ${loopback}`, 1);
  await owner.wait(60);
  assert.deepEqual([owner.endpoints.length, owner.hasRoutedToClosedPort], [1, false]);
});

story('is starting, and has no problem, while it takes as long to listen as the time before', async (owner) => {
  await owner.create('-e START=40');
  await owner.wait(45);
  await startRelease(owner, '--env-add START=999');
  await owner.wait(10);
  assert.match(await owner.shoal('status'), /not up: web \(starting\)/);
  await owner.wait(30);
  assert.match(await owner.shoal('status'), /not up: web \(starting\).*note: web.1 listens on no TCP port/s);
  await owner.wait(20);
  assert.match(await owner.shoal('status', 1), /error: web.1 listens on no TCP port/);
});

story('is not told to roll back to a version that has never worked', async (owner) => {
  await owner.create('-d -e START=999 -e EXIT=1 --update-monitor 20s');
  await owner.wait(48);
  await owner.update('--env-add EXIT=2', 1);
  assert.match(await owner.shoal('status', 1), /is paused.*Update it to a version that works\.\n/s);
});

story('is down, and not told to switch the check off, if it listens only on loopback', async (owner) => {
  await owner.create('-e ADDRESS=127.0.0.1');
  await owner.wait(30);
  const status = await owner.shoal('status', 1);
  assert.match(status, /not up: web \(failing\).*Make the program listen on 0.0.0.0:/s);
  assert.doesNotMatch(status, /listen=off/);
});

story('with an HTTP check that never passes stays failing between its restarts', async (owner) => {
  owner.status = 500;
  await owner.create('-d --health-http /up --health-interval 3s');
  await owner.wait(15);
  for (let count = 0; count < 10; count++) {
    await owner.wait(2);
    assert.match(owner.problems, /^error: web.1 failed/);
  }
});

story('lets no client wait for a start with a hold of 0s', async (owner) => {
  await owner.create('-e START=20 --connection-hold 0s');
  assert.ok(!owner.hosts[1]!.kernelRoutes[0]!.HoldsClients);
});

story('with an HTTP check passes it once the port of its route is corrected', async (owner) => {
  await owner.create(
    '-d --no-healthcheck --health-http /up -l shoal.http.host=web.test --http-plain serve --http-port 81',
  );
  await owner.wait(5);
  const [{ ID } = { ID: '' }] = owner.tasks;
  await owner.update('--http-port 80');
  assert.ok(owner.view.get('Task', ID)?.Status?.RunningAt);
});

story('lets clients wait for the first 10 s of a start, as for a task that refuses them', async (owner) => {
  await owner.create('-e START=20');
  const isHeld = () => Boolean(owner.hosts[1]!.kernelRoutes[0]!.HoldsClients);
  assert.equal(isHeld(), true);
  await owner.wait(7);
  assert.equal(isHeld(), false);
});

for (const replicas of [1, 3]) {
  story(`fails again when its failed update is repeated, and keeps its rollback (${replicas})`, async (owner) => {
    await owner.create(`--replicas ${replicas} --listen-timeout 20s`);
    await owner.update(`-d ${loopback}`);
    await owner.wait(5);
    for (const flags of [loopback, loopback, '--env-add V=2']) assert.match(await owner.update(flags, 1), cause);
    await owner.shoal('service rollback web');
    assert.deepEqual([owner.fewestEndpoints, owner.endpoints.length, owner.problems], [replicas - 1, replicas, '']);
  });
}

for (const stop_s of [15, 90]) {
  story(`fails an update that is repeated while the old task takes ${stop_s} s to stop`, async (owner) => {
    await owner.create(`--entrypoint stubborn --stop-grace-period ${stop_s}s --listen-timeout 20s`);
    await owner.update(`-d ${loopback}`);
    await owner.wait(5);
    assert.match(await owner.update(loopback, 1), cause);
  });
}

story('serves again by the command that is suggested while a release is awaited', async (owner) => {
  await owner.create();
  await startRelease(owner, loopback);
  await owner.wait(30);
  await owner.shoal(/shoal (service rollback \S+)/.exec(await owner.shoal('status', 1))![1]!);
  assert.deepEqual([owner.endpoints.length, owner.problems], [1, '']);
});

story('is reported as starting, and then with the label to correct, if its route has a wrong port', async (owner) => {
  await owner.create('-d -l shoal.http.host=web.test -l shoal.http.plain=serve --http-port 81');
  await owner.wait(8);
  assert.match(await owner.shoal('status'), /Nothing needs your attention yet; still starting: web/);
  await owner.wait(30);
  assert.match(await owner.shoal('status', 1), /correct the label shoal\.http\.port\./);
  await owner.update('--http-port 80');
  assert.match(await owner.shoal('status'), /Nothing needs your attention$/m);
});

story('fails a change that leads its route to a closed port, and rolls back to the open one', async (owner) => {
  await owner.create('--listen-timeout 10s -l shoal.http.host=web.test -l shoal.http.plain=serve --http-port 80');
  const routedPort = () => owner.service.Spec?.Labels['shoal.http.port'];
  for (const port of [81, 81, 82])
    assert.match(await owner.update(`--http-port ${port}`, 1), new RegExp(`paused.*route points to port ${port}`));
  await owner.shoal('service rollback web');
  assert.deepEqual([routedPort(), owner.problems], ['80', '']);
  assert.match(await owner.update('--http-port 81 --update-failure-action rollback', 1), /rolled back/);
  assert.equal(routedPort(), '80');
});

story('fails canaries that do not listen', async (owner) => {
  await owner.create('--replicas 3 --listen-timeout 10s --label shoal.canary.replicas=1');
  assert.match(await owner.update(loopback, 1), cause);
  assert.equal(owner.service.CanaryStatus?.State, 'failed');
});

story('keeps a broken release out of rotation through restarts of all daemons', async (owner) => {
  await owner.create('--replicas 3 --listen-timeout 40s');
  await startRelease(owner, loopback);
  await owner.wait(30);
  for (const host of owner.hosts) void host.restart('stop', 500);
  await owner.wait(30);
  assert.deepEqual([owner.service.UpdateStatus?.State, owner.hasRoutedToClosedPort], ['paused', false]);
});

story('keeps its task on a drained node until the successor listens', async (owner) => {
  await owner.create('--update-order start-first -e START=3');
  await owner.shoal(`node update --availability drain ${owner.tasks[0]!.NodeID}`);
  await owner.wait(10);
  assert.deepEqual([owner.fewestEndpoints, owner.tasks.length], [1, 1]);
});

for (const [what, created, changed] of [
  ['never listens', '-e START=9999', '--force'],
  ['has an optional port and a UDP port', '-p 9229:9229 -p 9053:53/udp', '--force'],
  ['moves its port along with the published one', '', '--env-add PORT=3000 --publish-rm 80 --publish-add 8080:3000'],
  ['gets a route to a port that never listened', '', '--label-add shoal.http.host=web.test --http-port 3000'],
  ['redirects its port by NAT', '', '--env-add PORT=3000 --env-add NAT=1'],
  ['listens only once the old task has released a lock', '-e LOCK=1', '--force'],
  ['listens on one replica at a time', '--replicas 3 -e LOCK=1', '--force'],
  ['has the check switched off', '--listen-check off', loopback],
  ['continues after failures', '--replicas 2 --update-failure-action continue', loopback],
] as const) {
  story(`is updated with exit code 0 if it ${what}`, async (owner) => {
    await owner.create(`--listen-timeout 20s ${created}`);
    await owner.update(changed);
    const ended_ms = owner.now();
    await owner.wait(1); // the leader's decision may not be committed yet
    assert.equal(owner.service.UpdateStatus?.State, 'completed');
    assert.ok(Date.parse(owner.service.UpdateStatus.CompletedAt) <= ended_ms);
  });
}

story('keeps the old task while a start-first successor waits for its lock, until the check is off', async (owner) => {
  await owner.create('--listen-timeout 10s --update-order start-first -e LOCK=1');
  await owner.update('--force', 1);
  assert.equal(owner.fewestEndpoints, 1);
  await owner.update('--listen-check off');
  assert.equal(owner.tasks.length, 1);
});

story('loses its problem by the label that the problem names, without a restart', async (owner) => {
  await owner.create('-e START=9999');
  const [{ ID } = { ID: '' }] = owner.tasks;
  await owner.wait(25);
  assert.match(owner.problems, /^warning: web.1 listens on no TCP port/);
  assert.doesNotMatch(await owner.update('--label-add shoal.listen=off'), /warning/);
  assert.deepEqual([owner.problems, owner.endpoints], ['', [ID]]);
});

story('gets traffic where its sockets cannot be seen, and its node says so', async (owner) => {
  await owner.create();
  await owner.update('--env-add HIDDEN=1');
  await owner.wait(20);
  const { Limitations } = owner.view.get('Node', owner.tasks[0]!.NodeID)!.Description!;
  assert.ok(Limitations.some(({ Code, Reason }) => Code === 'ports-not-observed' && /sandbox/.test(Reason)));
  assert.deepEqual([owner.endpoints.length, owner.problems], [1, '']);
});

story('with the restart condition none does not complete an update onto a node that has just died', async (owner) => {
  await owner.create('--restart-condition none --constraint node.role==worker');
  owner.hosts[1]!.powerOff();
  assert.match(await owner.update('--force', 1), /lost its node before it ran/);
  assert.equal(owner.service.UpdateStatus?.State, 'paused');
});

story('with an HTTP check keeps the old task while the new one fails the check', async (owner) => {
  await owner.create('--update-order start-first');
  owner.status = 503;
  const output = await owner.update('--health-http /up?key=secret --health-interval 2s', 1);
  assert.match(output, /HTTP check of \/up on port 80: status 503/);
  assert.equal(owner.fewestEndpoints, 1);
});

story('with an HTTP check is replaced after three failures in a row, not after two', async (owner) => {
  await owner.shoal(
    'service create --name web --no-resolve-image --health-http /up --health-interval 2s -e START=3 web:1',
  );
  const { ID } = owner.tasks[0]!;
  for (const [status, time_s, state] of [
    [500, 4, 'running'],
    [302, 4, 'running'],
    [500, 4, 'running'],
    [500, 4, 'failed'],
  ] as const) {
    owner.status = status;
    await owner.wait(time_s);
    assert.equal(owner.view.get('Task', ID)?.Status?.State, state);
  }
  assert.match(await owner.update('--label-add shoal.health-http=http://other/up', 1), /expected a path/);
});

story('completes an update whose added replica starts last, and listens at once', async (owner) => {
  await owner.create();
  const { engine } = owner.hosts.find((host) => host.engine.running().length === 0)!;
  const usual = engine.latency_ms;
  engine.latency_ms = (call) => (call === 'start' ? 20_000 : usual(call));
  await owner.update('-d --env-add NEW=1 --replicas 2 --update-parallelism 2');
  await owner.wait(90);
  assert.deepEqual([owner.service.UpdateStatus?.State, owner.endpoints.length], ['completed', 2]);
});
