import assert from 'node:assert/strict';
import type http from 'node:http';
import { type Answer, ApiFixture, type FakeEngine } from '../../../helpers/api-fixture.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('a call', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  let clock: ManualClock;
  let held: http.ServerResponse[];
  beforeEach(async () => {
    clock = new ManualClock();
    api = await new ApiFixture({}, clock).start();
    engine = await api.addEngine();
    api.backend.initCluster();
    held = [];
    engine.handle = (_request, response) => void held.push(response);
  });
  afterEach(() => api.stop());

  /** Makes the call, and lets `time_ms` pass once the engine has it. An engine that answers pings gets the time to do so. */
  async function callFor(time_ms: number, method: string, path: string, headers = {}) {
    const before = held.length;
    const answer: Promise<Answer> = api.call(method, path, undefined, headers);
    await eventually(() => held.length > before, 'the engine has the call');
    for (let passed_ms = 0; passed_ms < time_ms; passed_ms += 1_000) {
      const pings = engine.closedPings;
      await clock.advance(1_000);
      if (engine.answersPings) await eventually(() => engine.closedPings > pings, 'the ping is answered');
    }
    return { answer };
  }

  describe('while the engine hangs', () => {
    beforeEach(() => {
      engine.answersPings = false;
    });

    for (const [method, path, headers] of [
      ['GET', '/containers/json'],
      ['GET', '/images/json'],
      ['GET', '/volumes'],
      ['GET', '/events'],
      ['GET', '/containers/a/logs'],
      ['POST', '/containers/a/stop'],
      ['POST', '/networks/prune'],
      ['POST', '/containers/a/attach', { Connection: 'Upgrade', Upgrade: 'tcp' }],
    ] as const) {
      it(`${method} ${path} fails after 11 s, and names the engine`, async () => {
        const { status, body } = await (await callFor(11_000, method, path, headers)).answer;
        assert.deepEqual([status, body.message], [503, 'the Docker Engine of this node does not respond (for 10 s)']);
      });
    }

    it('of /info says after 4 s what the cluster knows, and the next one after 1 s', async () => {
      for (const time_ms of [4_000, 1_000]) {
        const { status, body } = await (await callFor(time_ms, 'GET', '/info')).answer;
        assert.deepEqual([status, body.Swarm.ControlAvailable], [200, true]);
        assert.match(body.Warnings.join(), /the Docker Engine of this node does not respond/);
      }
    });

    it('of /networks lists those of the cluster after 4 s, with a warning', async () => {
      await api.call('POST', '/networks/create', { Name: 'back', Driver: 'overlay' });
      const { status, body, headers } = await (await callFor(4_000, 'GET', '/networks')).answer;
      assert.equal(status, 200);
      assert.ok(body.some(({ Name }: { Name: string }) => Name === 'back'));
      assert.match(headers.warning ?? '', /local networks are missing: the Docker Engine/);
    });

    it('whose answer has begun is not cut', async () => {
      const { answer } = await callFor(0, 'GET', '/containers/a/logs');
      held[0]!.writeHead(200, { 'Content-Type': 'application/json' }).write('[1,');
      await eventually(() => clock.waiting === 0, 'the engine is no longer watched');
      await clock.advance(600_000);
      held[0]!.end('2]');
      assert.deepEqual((await answer).body, [1, 2]);
    });
  });

  it('takes as long as it needs while the engine answers pings', async () => {
    const { answer } = await callFor(20_000, 'POST', '/containers/a/stop');
    held[0]!.writeHead(204).end();
    assert.equal((await answer).status, 204);
  });

  it('that only looks something up fails after a minute all the same', async () => {
    const { answer } = await callFor(59_000, 'GET', '/containers/json');
    await clock.advance(1_000);
    assert.match((await answer).body.message, /does not respond \(for 60 s\)/);
  });
});
