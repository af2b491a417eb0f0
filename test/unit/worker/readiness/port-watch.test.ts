import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { explainNotListening, isPortWithheld } from '../../../../src/model/task/readiness.js';
import type { TaskInit } from '../../../../src/model/types.js';
import { PortObservation } from '../../../../src/worker/readiness/port-observation.js';
import type { PortProbe } from '../../../../src/worker/readiness/port-probe.js';
import { PortWatch } from '../../../../src/worker/readiness/port-watch.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const onOverlay = { NetworksAttachments: [{ Addresses: ['10.0.1.5/24'] }] };
const expecting = (...ExpectedPorts: number[]) => ({ ...onOverlay, Readiness: { ExpectedPorts, IsRequired: true } });
const publishing = (...ports: number[]) => ({
  Spec: { EndpointPorts: ports.map((port) => ({ TargetPort: port, PublishedPort: port })) },
});

/** `portsAt`: by seconds since the start; negative ones are on loopback. */
function watch(init: TaskInit, portsAt: (age_s: number) => number[], own: Partial<PortProbe> = {}) {
  const clock = new ManualClock();
  const counts = { reports: 0, connections: 0 };
  const socketOf = (port: number) => ({ address: port < 0 ? '127.0.0.1' : '[::]', port: Math.abs(port) });
  const observation = new PortObservation({
    readSockets: async () => portsAt(clock.monotonic() / 1000).map(socketOf),
    accepts: async () => ++counts.connections < 0,
    request: () => assert.fail(),
    hasHadClients: () => true,
    ...own,
  });
  const watcher = new PortWatch(
    complete('Task', init),
    { clock, observation },
    () => counts.reports > 0 && counts.reports++,
  );
  void watcher.observe({ id: 'c', pid: 1, address: '' }, init.Status?.State === 'running').then(() => counts.reports++);
  async function at(age_s: number) {
    await clock.advance(age_s * 1000 - clock.monotonic());
    return complete('Task', { ...init, Status: { State: 'running', Listening: watcher.listening } });
  }
  return { at, counts };
}

describe("the watch on a task's ports", () => {
  it('reports once, and never connects, for a server that listens soon', async () => {
    const { at, counts } = watch({ ...publishing(80, 9229), ...expecting(80) }, (age_s) => (age_s < 0.2 ? [] : [80]));
    const task = await at(600);
    assert.deepEqual(counts, { reports: 1, connections: 0 });
    assert.deepEqual([isPortWithheld(task, 9229), explainNotListening(task)], [false, undefined]);
  });

  it('keeps a task out of its virtual IP until all ports of its predecessor listen', async () => {
    const { at } = watch(expecting(5432, 9100), (age_s) => (age_s < 20 ? [9100] : [9100, 5432]));
    assert.deepEqual([isPortWithheld(await at(19)), isPortWithheld(await at(20.3))], [true, false]);
  });

  it('stops waiting for an unused port after 20 s, unless it is published', async () => {
    const unused = { ...onOverlay, Readiness: { ExpectedPorts: [80, 81], IsRequired: true, IsUnused: true } };
    const { at } = watch({ ...unused, ...publishing(81) }, () => []);
    assert.deepEqual((await at(19)).Status?.Listening?.Awaited, [80, 81]);
    assert.deepEqual((await at(21)).Status?.Listening?.Awaited, [81]);
  });

  it('reports the first client of an undeclared port within 10 s', async () => {
    let hasClient = false;
    const { at } = watch(onOverlay, () => [80], { hasHadClients: () => hasClient });
    assert.ok((await at(600)).Status?.Listening?.IsUnused);
    hasClient = true;
    assert.ok(!(await at(610)).Status?.Listening?.IsUnused);
  });

  it('lets a release move an undeclared port after 30 s, but not to loopback, and not close all', async () => {
    for (const [ports, isWithheld] of [
      [[3000], false],
      [[3000, -80], true],
      [[], true],
      [[40_000], true],
    ] as const)
      assert.equal(isPortWithheld(await watch(expecting(80), () => [...ports]).at(31)), isWithheld, String(ports));
  });

  it('waits only for the first port where listening is not required', async () => {
    const { at } = watch({ ...onOverlay, Readiness: { ExpectedPorts: [80, 9100] } }, (age_s) =>
      age_s < 2 ? [] : [80],
    );
    assert.deepEqual([isPortWithheld(await at(1)), isPortWithheld(await at(3))], [true, false]);
  });

  it('does not take a release for ready that has ended before the first look', async () => {
    const { at } = watch(expecting(80), () => [], { readSockets: () => Promise.reject(new Error('no such process')) });
    assert.deepEqual([isPortWithheld(await at(1)), isPortWithheld(await at(10))], [true, false]);
  });

  it('gives a published port traffic while another one is awaited', async () => {
    const task = await watch({ ...publishing(80, 443), ...expecting(80, 443) }, () => [80]).at(90);
    assert.deepEqual([isPortWithheld(task, 80), isPortWithheld(task, 443)], [false, true]);
  });

  it('gives a closed port that nobody expects traffic after a minute', async () => {
    const { at } = watch(publishing(80), () => []);
    assert.deepEqual([isPortWithheld(await at(59), 80), isPortWithheld(await at(61), 80)], [true, false]);
  });

  it('passes on no random, temporary or late ports', async () => {
    const { at } = watch(onOverlay, (age_s) => [80, 41_000, age_s < 5 ? 81 : age_s > 100 ? 9229 : 80]);
    assert.deepEqual((await at(300)).Status?.Listening?.Ports, [80]);
  });

  it('stops reporting a program that keeps changing its ports', async () => {
    const { at, counts } = watch({ ...onOverlay, ...publishing(80) }, (age_s) => [1000 + Math.floor(age_s)]);
    await at(120);
    const { reports } = counts;
    await at(1200);
    assert.ok(reports <= 40 && counts.reports === reports, `${reports}, then ${counts.reports}`);
  });

  it('reports a port that closes later, without cutting its clients off', async () => {
    const task = await watch({ Http: { Ports: [{ Label: 'a', Port: 80 }] } }, (age_s) => [age_s < 5 ? 80 : -3000]).at(
      45,
    );
    assert.equal(explainNotListening(task)?.text, 'listens on 127.0.0.1:3000, but the route points to port 80');
    assert.equal(isPortWithheld(task, 80), false);
  });

  it("names no other socket of the host's network", async () => {
    const task = await watch({ Spec: { ...publishing(80).Spec, Networks: [{ Target: 'host' }] } }, () => [22, -80]).at(
      1,
    );
    assert.deepEqual(task.Status?.Listening?.Sockets, ['127.0.0.1:80']);
  });

  it('knows nothing of a port without a socket that neither accepts nor refuses', async () => {
    const { at } = watch(expecting(80), () => [], { accepts: () => Promise.reject(new Error('no response')) });
    assert.ok(!(await at(10)).Status?.Listening);
  });
});
