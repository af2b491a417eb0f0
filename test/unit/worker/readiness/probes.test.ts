import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { noConnection, noResponse, redirectLoop } from '../../../../src/model/task/probe.js';
import { HttpCheck } from '../../../../src/worker/readiness/http-check.js';
import { PortObservation } from '../../../../src/worker/readiness/port-observation.js';
import type { PortProbe } from '../../../../src/worker/readiness/port-probe.js';
import { ProbeAttempts } from '../../../../src/worker/readiness/probe-attempts.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('the probe of a new task', () => {
  /** With one attempt a second, whose results repeat. */
  function verdictOf(FormerResult: string, results: readonly string[], IsGuess = false): string {
    const [attempts, request] = [new ProbeAttempts(), complete('ProbeRequest', { FormerResult, IsGuess })];
    for (let at_s = 0; at_s < 300; at_s++) {
      attempts.record(results[at_s % results.length]!, request, true, at_s * 1000);
      if (attempts.hasPassed || attempts.hasFailed) return `${attempts.hasPassed ? 'passes' : 'fails'} after ${at_s} s`;
    }
    return 'waits';
  }

  for (const [former, results, verdict] of [
    ['200', ['200', '301', '401', '403', '405', '415', '429', '501'], 'passes after 0 s'],
    ['200', ['500', '400', '421', redirectLoop], 'fails after 20 s'],
    ['200', ['404'], 'fails after 60 s'],
    ['200', ['502', '503', '504', noResponse], 'waits'],
    ['200', [noConnection], 'passes after 20 s'],
    ['404', ['404'], 'passes after 0 s'],
    ['400', ['400', '404'], 'passes after 0 s'],
    ['401', ['500', '400'], 'fails after 20 s'],
    ['500', ['500'], 'passes after 2 s'],
    ['500', ['503'], 'passes after 20 s'],
    [noResponse, [noResponse], 'passes after 2 s'],
    ['', ['400', '404'], 'passes after 0 s'],
    ['', ['500'], 'fails after 20 s'],
    ['', [noResponse], 'passes after 20 s'],
  ] as const) {
    it(`${verdict} with ${results.join(' or ')}, if the old task's result is ${former || 'unknown'}`, () => {
      for (const result of results) assert.equal(verdictOf(former, [result]), verdict, result);
    });
  }

  it('takes single errors for chance, also those of the old task', () => {
    assert.equal(verdictOf('200', ['500', '200']), 'passes after 1 s');
    assert.equal(verdictOf('200', ['503', '503', '500']), 'waits');
    const old = new ProbeAttempts();
    for (const result of ['200', '500', '500']) old.record(result, complete('ProbeRequest', {}), false, 0);
    assert.equal(old.result, '200');
  });

  it('lets the task refuse a hostname that was made up for a wildcard', () => {
    for (const result of ['400', '404']) assert.equal(verdictOf('200', [result], true), 'passes after 0 s');
  });
});

describe('the HTTP health check of a task with a route', () => {
  for (const [visitor, local, health] of [
    [200, 400, 'healthy'],
    [302, 400, 'healthy'],
    [403, 200, 'healthy'],
    [404, 302, 'healthy'],
    [500, 301, 'starting'],
    [301, 500, 'starting'],
    [404, 400, 'starting'],
  ] as const) {
    it(`leaves it ${health} if visitors get ${visitor} and localhost ${local}`, async () => {
      const task = complete('Task', {
        Spec: { ContainerSpec: { OptionLabels: { 'shoal.health-http': '/up' } } },
        Http: { Ports: [{ Label: 'port', Port: 8000 }] },
        Probe: { Requests: [{ Label: 'port', Host: 'shop.test', Path: '/' }] },
      });
      const request: PortProbe['request'] = async (_, port, { Host, Path }) => {
        assert.deepEqual([port, Path], [8000, '/up']);
        return { status: Host === 'shop.test' ? visitor : local, headers: {} };
      };
      const clock = new ManualClock();
      const check = new HttpCheck(
        task,
        { clock, observation: new PortObservation({ request } as PortProbe) },
        () => false,
        () => {},
      );
      check.begin({ id: 'c', pid: 1, address: '' });
      await clock.advance(1_000);
      assert.equal(check.health, health);
    });
  }

  it('fails a task that has never passed only once failures are no longer tolerated', async () => {
    const task = complete('Task', { Spec: { ContainerSpec: { OptionLabels: { 'shoal.health-http': '/up' } } } });
    const request: PortProbe['request'] = async () => ({ status: 503, headers: {} });
    const clock = new ManualClock();
    const until_ms = clock.monotonic() + 300_000;
    const context = { clock, observation: new PortObservation({ request } as PortProbe) };
    const check = new HttpCheck(
      task,
      context,
      () => clock.monotonic() < until_ms,
      () => {},
    );
    check.begin({ id: 'c', pid: 1, address: '' });
    await clock.advance(299_000);
    assert.equal(check.health, 'starting');
    await clock.advance(2_000);
    assert.equal(check.health, 'unhealthy');
  });
});
