import assert from 'node:assert/strict';
import { SessionExpiry } from '../../../../../src/manager/dispatcher/sessions/session-expiry.js';
import { trackFormerAddress } from '../../../../../src/manager/membership/moved-manager.js';
import type { NodeState } from '../../../../../src/model/types.js';
import { LocalProposer } from '../../../../helpers/local-proposer.js';
import { newClusterFields } from '../../../../helpers/new-cluster.js';

describe('nodes that are marked down', () => {
  const view = (SessionManager: string, SessionEpoch = 5, State: NodeState = 'ready') => {
    const local = new LocalProposer();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'cluster', ...newClusterFields() } }] });
    local.commit({
      Operations: [{ Action: 'create', Node: { ID: 'n', Status: { State, SessionManager, SessionEpoch } } }],
    });
    return local.store;
  };
  const at = (now_ms: number, over: object = {}) => ({
    now_ms,
    lost_ms: 3_000,
    self: 'me',
    leads: false,
    currentEpoch: () => undefined,
    isManagerGone: () => false,
    isManagerSilent: () => false,
    knowsFormerAddress: () => false,
    ...over,
  });
  const lost = (expiry: SessionExpiry, store: ReturnType<typeof view>, when: ReturnType<typeof at>) =>
    expiry.sweep(store, when).map((node) => node.ID);

  it('have had no session with this manager for long enough', () => {
    const [expiry, store] = [new SessionExpiry(), view('me')];
    assert.deepEqual(lost(expiry, store, at(0)), []);
    assert.deepEqual(lost(expiry, store, at(2_999)), []);
    assert.deepEqual(lost(expiry, store, at(3_000)), ['n']);
    assert.deepEqual(lost(expiry, store, at(4_000, { currentEpoch: () => 5 })), []);
    assert.deepEqual(lost(expiry, store, at(5_000)), [], 'it starts anew');
  });

  for (const [who, silent_ms, return_ms, down_ms] of [
    ['a node that had fallen silent', 3_000, 0, 13_000],
    ['a healthy node', 0, 0, 16_000],
    ['a daemon that restarts', 0, 30_000, 35_000],
  ] as const) {
    it(`have had time to return after a time without a leader: ${who}`, () => {
      const [expiry, store] = [new SessionExpiry(), view('me')];
      expiry.sessionEnded('n', 5, 5_000, silent_ms, return_ms);
      expiry.resume(10_000);
      assert.deepEqual(lost(expiry, store, at(down_ms - 1)), []);
      assert.deepEqual(lost(expiry, store, at(down_ms)), ['n']);
    });
  }

  it('include the silence before the session ended in that time', () => {
    const [expiry, store] = [new SessionExpiry(), view('me')];
    expiry.sessionEnded('n', 5, 10_000, 3_000);
    assert.deepEqual(lost(expiry, store, at(10_000)), ['n']);
    const another = new SessionExpiry();
    another.sessionEnded('n', 4, 10_000, 3_000);
    assert.deepEqual(lost(another, store, at(10_000)), [], 'that was an older session');
  });

  it('had more time to come back if they were expected to', () => {
    const [expiry, store] = [new SessionExpiry(), view('me')];
    expiry.sessionEnded('n', 5, 10_000, 500, 30_000);
    assert.deepEqual(lost(expiry, store, at(39_499)), []);
    assert.deepEqual(lost(expiry, store, at(39_500)), ['n']);
  });

  it('include those of lost managers, on the leader only', () => {
    const store = view('gone');
    const isGone = (id: string) => id === 'gone';
    const gone = { isManagerGone: isGone, isManagerSilent: isGone };
    for (const leads of [false, true]) {
      const expiry = new SessionExpiry();
      lost(expiry, store, at(0, { ...gone, leads }));
      assert.deepEqual(lost(expiry, store, at(3_000, { ...gone, leads })), leads ? ['n'] : []);
    }
  });

  it('had time to find the new managers, if theirs is no member any more', () => {
    const [expiry, store] = [new SessionExpiry(), view('former')];
    const restored = { leads: true, isManagerGone: () => true };
    assert.deepEqual(lost(expiry, store, at(0, restored)), []);
    assert.deepEqual(lost(expiry, store, at(19_999, restored)), []);
    assert.deepEqual(lost(expiry, store, at(20_000, restored)), ['n']);
  });

  it('had time to find this manager, if their session was at its former address', () => {
    const local = new LocalProposer();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'cluster', ...newClusterFields() } }] });
    const register = (ID: string) => {
      local.commit({ Operations: [{ Action: 'create', Node: { ID } }] });
      local.commit({
        Operations: [{ Action: 'observe', Node: { ID, Status: { State: 'ready', SessionManager: 'me' } } }],
      });
    };
    const manager = (Addr: string) => ({ ID: 'me', ManagerStatus: { Addr } });
    local.commit({ Operations: [{ Action: 'create', Node: manager('192.0.2.1:2377') }] });
    register('before');
    const started = { knowsFormerAddress: trackFormerAddress(local.store, 'me') };
    register('after');
    const expiry = new SessionExpiry();
    const lostAt = (now_ms: number) => lost(expiry, local.store, at(now_ms, started)).sort();
    assert.deepEqual(lostAt(0), []);
    assert.deepEqual(lostAt(3_000), ['after', 'before'], 'it has not moved');
    local.commit({ Operations: [{ Action: 'update', ID: 'me', Node: manager('192.0.2.2:2377') }] });
    assert.deepEqual(lostAt(19_999), ['after']);
    assert.deepEqual(lostAt(20_000), ['after', 'before']);
  });

  it('include lost managers that served their own node, without delay', () => {
    const store = view('n');
    const gone = { leads: true, isManagerGone: () => true };
    assert.deepEqual(
      lost(new SessionExpiry(), store, at(0, gone)),
      [],
      'it is no manager any more, and may be on its way',
    );
    assert.deepEqual(lost(new SessionExpiry(), store, at(0, { ...gone, isManagerSilent: () => true })), ['n']);
  });

  it('do not include those that are down already or never had a session', () => {
    for (const store of [view('me', 5, 'down'), view('me', 0)]) {
      const expiry = new SessionExpiry();
      lost(expiry, store, at(0));
      assert.deepEqual(lost(expiry, store, at(9_000)), []);
    }
  });
});
