import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import { MigratingStore } from '../../../src/migrations/migrating-store.js';
import { planMigration } from '../../../src/migrations/plan-migration.js';
import { systemClock } from '../../../src/model/async/clock.js';
import { newestLevel, previousLevel } from '../../../src/model/feature-level.js';
import type { ClusterInit, TransactionInit } from '../../../src/model/types.js';
import { LocalProposer } from '../../helpers/local-proposer.js';

describe('the first upgraded manager', () => {
  let local: LocalProposer;
  let proposed: TransactionInit[];
  let store: MigratingStore;
  /** Runs while the next entry is on its way to the leader. */
  let meanwhile: (() => void) | undefined;
  let checkMigration: (() => void) | undefined;
  const setCluster = (fields: ClusterInit) => {
    const Action = local.store.cluster() ? 'update' : 'create';
    local.commit({ Operations: [{ Action, Cluster: { ID: 'c', ...local.store.cluster(), ...fields } }] });
  };
  const oldDefaults = { FeatureLevel: previousLevel, Defaults: { Version: '0.3' } };
  const origins = () => proposed.map(({ Origin }) => Origin);
  const plan = () => store.propose({ Origin: 'reconcile', Operations: [] });
  beforeEach(() => {
    [local, proposed, checkMigration] = [new LocalProposer(), [], undefined];
    const propose = (transaction: TransactionInit) => {
      meanwhile?.();
      meanwhile = undefined;
      proposed.push(transaction);
      return local.propose(transaction);
    };
    store = new MigratingStore({ propose, read: async () => local.store }, local.store, {
      clock: systemClock,
      log: createLogger({ silent: true }),
      checkMigration: () => checkMigration?.(),
    });
  });

  it('migrates in one entry before any of its own, and tells the other managers to behave alike', async () => {
    setCluster(oldDefaults);
    await Promise.all([plan(), plan(), store.read()]);
    await plan();
    assert.deepEqual(origins(), ['migration', 'reconcile', 'reconcile', 'reconcile']);
    const { FeatureLevel, Defaults } = local.store.cluster()!;
    assert.deepEqual([FeatureLevel, Defaults], [previousLevel, { Version: '0.5', Kept: [] }]);
    assert.match(
      proposed[0]!.Activity!.Attributes!.message!,
      /defaults of Shoal 0\.3.*connection-hold from "0s" to "2m".*DOCKER-USER/s,
    );
  });

  it('writes nothing, and serves no read, while its check refuses the state', async () => {
    setCluster(oldDefaults);
    checkMigration = () => assert.fail('refused');
    for (const call of [plan, () => store.read()]) await assert.rejects(call(), /refused/);
    assert.deepEqual(proposed, []);
  });

  it('migrates again if a manager of the previous release goes back to old defaults', async () => {
    setCluster(oldDefaults);
    await plan();
    checkMigration = () => assert.fail('a manager that serves must not stop');
    setCluster(oldDefaults);
    await plan();
    assert.deepEqual(origins(), ['migration', 'reconcile', 'migration', 'reconcile']);
  });

  it("keeps the owner's choices, also one that is made during the migration, and names those of removed settings", async () => {
    setCluster({ ...oldDefaults, Spec: { Labels: { 'shoal.rollback.target': 'previous', team: 'a' } } });
    meanwhile = () =>
      setCluster({ Spec: { Labels: { ...local.store.cluster()!.Spec!.Labels, 'shoal.log-rotation': 'off' } } });
    await store.read();
    assert.deepEqual(local.store.cluster()!.Spec!.Labels, { team: 'a', 'shoal.log-rotation': 'off' });
    const message = proposed.at(-1)!.Activity!.Attributes!.message!;
    assert.match(message, /rollback-target from "previous", which was your choice, to "working"/);
    assert.doesNotMatch(message, /log-rotation/);
  });

  it('names the value that a setting really gets', async () => {
    setCluster({
      Spec: {},
      FeatureLevel: previousLevel,
      Defaults: { Version: '0.5', Kept: [{ Name: 'http-internal-dns', Value: 'off', Service: 'web' }] },
    });
    const Labels = { 'shoal.http.host': 'web.test', 'shoal.http.allow': '203.0.113.0/24' };
    const Spec = { Name: 'web', Labels, TaskTemplate: { ContainerSpec: { Image: 'web' } } };
    local.commit({ Operations: [{ Action: 'create', Service: { ID: 'web', Spec } }] });
    await store.read();
    assert.match(proposed[0]!.Activity!.Attributes!.message!, /http-internal-dns from "on" to "off"/);
  });

  it('splits a migration that is too large for one entry, and changes the cluster last', async () => {
    setCluster(oldDefaults);
    const Labels = { note: 'x'.repeat(3 * 1024 * 1024) };
    for (const ID of ['a', 'b', 'c']) {
      const Spec = {
        Name: ID,
        Labels: { ...Labels, 'shoal.http.host': `${ID}.test` },
        TaskTemplate: { ContainerSpec: { Image: 'web' } },
      };
      local.commit({ Operations: [{ Action: 'create', Service: { ID, Spec } }] });
    }
    await store.read();
    assert.deepEqual(
      proposed.map(({ Operations }) => Operations!.some(({ Cluster }) => Cluster)),
      [false, false, false, true],
    );
    assert.deepEqual(
      [...local.store.list('Service')].map(({ Spec }) => Spec!.Labels['shoal.http.port']),
      ['80', '80', '80'],
    );
  });

  it('leaves no trace of the defaults once all managers are upgraded', async () => {
    setCluster(oldDefaults);
    await store.read();
    local.commit(planMigration(local.store, '').transaction());
    const { FeatureLevel, Defaults, InitialFeatureLevel, RebalancesByDefault } = local.store.cluster()!;
    assert.deepEqual(
      [FeatureLevel, Defaults, InitialFeatureLevel, RebalancesByDefault],
      [newestLevel, undefined, 0, false],
    );
    await plan();
    assert.deepEqual(origins(), ['migration', 'reconcile']);
  });
});
