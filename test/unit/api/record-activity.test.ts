import assert from 'node:assert/strict';
import type { Caller } from '../../../src/api/access/caller.js';
import { isVisibleEvent } from '../../../src/api/access/visible-view.js';
import type { Api } from '../../../src/api/http/request-context.js';
import { EventLog } from '../../../src/api/system/event-log.js';
import { recordActivity } from '../../../src/api/system/record-activity.js';
import type { EventStore } from '../../../src/manager/event-store/event-store.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../src/model/random.js';
import { stackLabel } from '../../../src/model/service/stack-label.js';
import { ManualClock } from '../../helpers/manual-clock.js';
import { MemoryBackend } from '../../helpers/memory-backend.js';

const caller: Caller = { kind: 'token', name: 'ci', role: 'operate', stack: 'shop', expires: '', tokenID: 't' };
const service = complete('Service', { ID: 's', Spec: { Name: 'shop_db', Labels: { [stackLabel]: 'shop' } } });

function startManager(external?: EventStore) {
  const [backend, clock] = [new MemoryBackend().initCluster(), new ManualClock(2e12)];
  const events = new EventLog(clock, () => external);
  const [logged, published]: [unknown[], unknown[]] = [[], []];
  events.attachTo(backend.manager());
  events.subscribe((event) => published.push(event));
  const log = { info: (...line: unknown[]) => logged.push(line) };
  const api = { backend, events, log, random: seededRandom(1) } as unknown as Api;
  const shown = () => events.read(2e18, Number.MAX_VALUE);
  const counts = async () => {
    await clock.advance(3_000);
    const replicated = backend.events.list().filter(({ activityID }) => activityID).length;
    return { logged: logged.length, published: published.length, shown: (await shown()).length, replicated };
  };
  return { api, backend, logged, shown, counts };
}

describe('a recorded activity', () => {
  it('is logged and shown at once without quorum, and replicated later', async () => {
    const { api, backend, counts } = startManager();
    backend.hasLeader = false;
    recordActivity(api, caller, { action: 'exec', service });
    recordActivity(api, caller, { action: 'exec', service });
    assert.deepEqual(await counts(), { logged: 2, published: 2, shown: 2, replicated: 0 });
    backend.hasLeader = true;
    assert.deepEqual(await counts(), { logged: 2, published: 2, shown: 2, replicated: 2 });
  });

  it('is reported as missing if 1,000 others wait', async () => {
    const { api, backend, shown } = startManager();
    backend.hasLeader = false;
    for (let count = 0; count <= 1_000; count++) recordActivity(api, caller, { action: 'copy', service });
    assert.deepEqual([(await shown()).length, api.events.missingUntil_ms('activity')], [1_000, 2e12]);
  });

  it('has no arguments of its command, and is hidden from other stacks', async () => {
    const { api, logged, shown } = startManager();
    recordActivity(api, caller, { action: 'run', service, command: ['mysql -phunter2', 'hunter2'] });
    recordActivity(api, caller, { action: 'prune' });
    const events = await shown();
    assert.equal(events[0]!.Actor.Attributes.command, 'mysql');
    assert.doesNotMatch(JSON.stringify([events, logged]), /hunter2/);
    const seenBy = (stack: string) => events.filter((event) => isVisibleEvent({ stack }, event)).length;
    assert.deepEqual(['', 'shop', 'blog'].map(seenBy), [2, 1, 0]);
  });

  it('is copied to an external event store, and listed once beside what only that store has', async () => {
    const copies: Awaited<ReturnType<EventStore['read']>> = [];
    const { api, counts } = startManager({
      append: (_, events) => copies.push(...events),
      read: async () => copies,
      close: async () => {},
    });
    recordActivity(api, caller, { action: 'exec', service });
    assert.equal((await counts()).shown, 1);
    copies.push({ ...copies[0]!, activityID: 'earlier' });
    assert.equal((await counts()).shown, 2);
  });
});
