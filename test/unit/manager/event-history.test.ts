import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { EventHistory } from '../../../src/manager/event-store/event-history.js';
import { stateCopyHandlers } from '../../../src/manager/replicated-store/state-copy.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { claimHeaders, claimProblem, parseClaims } from '../../../src/model/events/claims.js';
import { describeDetails } from '../../../src/model/events/describe.js';
import { seededRandom } from '../../../src/model/random.js';
import type { ActorInit } from '../../../src/model/types.js';
import { decodeSnapshot } from '../../../src/store/snapshot.js';
import { Store } from '../../../src/store/store.js';
import { LocalProposer } from '../../helpers/local-proposer.js';
import { firstSeed, scaled } from '../../helpers/seeds.js';

const now_ms = Date.parse('2026-06-01T00:00:00Z');
const Time = '2026-02-01T00:00:00.000Z';
const ada = { Kind: 'socket', Name: 'node1', User: 'ada' };

class Manager {
  readonly history = new EventHistory(() => now_ms);
  readonly store = new Store(undefined, undefined, this.history);
  readonly proposer = new LocalProposer(this.store);

  constructor() {
    this.proposer.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'c' } }] });
  }

  create(Name: string, Actor: ActorInit | null = ada): this {
    this.proposer.commit({ Time, Actor, Operations: [{ Action: 'create', Service: { ID: Name, Spec: { Name } } }] });
    return this;
  }

  flood(id: string, count: number, actor?: ActorInit): void {
    const changes = Array(count).fill({ kind: 'Service', id, after: complete('Service', {}) });
    const { index } = this.proposer.commit({});
    this.history.record({ index, changes, origin: '', time: Time, actor: actor && complete('Actor', actor) }, null);
  }

  async restoreFrom({ store }: Manager, withJournal = true): Promise<this> {
    await this.store.restore(store.index, store.snapshot({ withJournal }));
    return this;
  }

  get ids(): string[] {
    return this.history.list().map(({ Actor }) => Actor.ID);
  }
}

describe('the event history', () => {
  it('has each event once after a snapshot and a replay of the entries behind it', async () => {
    const [first, restarted] = [new Manager().create('a').create('b', null), new Manager()];
    const [index, snapshot] = [first.store.index, first.store.snapshot()];
    first.create('c');
    await restarted.store.restore(index, snapshot);
    assert.deepEqual(restarted.create('c').history.list(), first.history.list());
    assert.deepEqual([restarted.ids, restarted.history.missingUntil_ms('change')], [['a', 'b', 'c'], 0]);
  });

  it('gives subscribers the missed events when a manager catches up by a snapshot', async () => {
    const behind = new Manager().create('a');
    const seen: unknown[] = [];
    behind.history.subscribe((events) =>
      seen.push(...events.map(({ Actor }) => [Actor.ID, Actor.Attributes['actor.user']])),
    );
    await behind.restoreFrom(new Manager().create('a').create('b'));
    assert.deepEqual(seen, [['b', 'ada']]);
  });

  it('has a gap after a snapshot without events, and passes the gap on', async () => {
    const manager = await new Manager().restoreFrom(new Manager().create('a'), false);
    assert.deepEqual([manager.ids, manager.history.missingUntil_ms('change')], [[], now_ms]);
    manager.create('b');
    const joined = await new Manager().restoreFrom(manager);
    assert.deepEqual([joined.ids, joined.history.missingUntil_ms('change')], [['b'], Date.parse(Time)]);
  });

  it('is not sent with each read of a manager whose disk is full', async () => {
    const call = Object.assign(new PassThrough({ objectMode: true }), { request: { KnownIndex: 0 } });
    stateCopyHandlers({ readBarrier: async () => {} } as never, new Manager().create('a').store).Read(call as never);
    const { tables, journal } = await decodeSnapshot(call.drop(1).map(({ Data }) => Data));
    assert.deepEqual([tables.count('Service'), journal], [1, []]);
  });

  it('has no rejected change, and an activity once however often it is proposed', async () => {
    const manager = new Manager().create('a');
    assert.throws(() => manager.create('a'));
    const shell = { Actor: ada, Activity: { ID: '1', Type: 'service', Action: 'exec', ObjectID: 'shell' } };
    manager.proposer.commit(shell);
    const restarted = await new Manager().restoreFrom(manager);
    restarted.proposer.commit(shell);
    assert.deepEqual(restarted.ids, ['a', 'shell']);
  });

  it('keeps 10,000 automatic events, of which a noisy service loses only its own', () => {
    const manager = new Manager().create('by-user').create('quiet', null);
    manager.flood('noisy', 10_100);
    assert.deepEqual([manager.ids.length, ...manager.ids.slice(0, 2)], [10_001, 'by-user', 'quiet']);
    assert.deepEqual(
      [manager.history.missingUntil_ms('change'), manager.history.missingUntil_ms('automatic')],
      [0, Date.parse(Time)],
    );
  });

  it('lets no token push out the changes of others, whatever users and messages it claims', () => {
    const manager = new Manager().create('first');
    for (const User of 'abcd')
      manager.flood('own', 1_000, { Kind: 'token', Name: 'ci', User, Message: '語'.repeat(500) });
    manager.create('second').create('third').create('fourth').create('fifth');
    assert.equal(manager.ids[0], 'first');
    assert.ok(Buffer.concat([...manager.history.save()]).length < 6e6);
  });

  it('reports a gap whenever damage costs an event, and keeps only events that can be shown', () => {
    const random = seededRandom(firstSeed);
    const saved = [...new Manager().create('a').create('b', null).history.save()];
    for (let round = 0; round < scaled(500); round++) {
      const blocks = saved.map((block) => Buffer.from(block));
      const block = blocks[random.below(blocks.length)]!;
      block[random.below(block.length)] = random.below(128);
      const history = new EventHistory(() => now_ms);
      history.restore(blocks, { index: 9, changes: [], origin: 'snapshot', time: '' });
      assert.ok(
        history.list().map(describeDetails).length === 2 || history.missingUntil_ms('change') === now_ms,
        String(block),
      );
    }
  });
});

describe('the claims of a client', () => {
  it('arrive unchanged if they are valid, and no header yields a control character', () => {
    const random = seededRandom(firstSeed);
    const pieces = ['a', ' ', '%', '%0a', '%1b', '%e2%80%ae', 'é', '語', '😀', '\n', '\x9b', '\xc2', '\ud800'];
    for (let round = 0; round < scaled(500); round++) {
      const Message = Array.from({ length: random.below(5) }, () => pieces[random.below(pieces.length)]).join('');
      if (claimProblem('Message', Message) === undefined)
        assert.equal(parseClaims({ 'shoal-message': claimHeaders({ Message })['Shoal-Message'] }).Message, Message);
      try {
        assert.doesNotMatch(parseClaims({ 'shoal-user': Message }).User, /\p{C}/u);
      } catch (thrown) {
        assert.match(String(thrown), /the header Shoal-User must be/);
      }
    }
  });
});
