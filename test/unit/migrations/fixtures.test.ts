import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { volumeTrash } from '../../../src/features/volume-data/trash/source.js';
import { refusalOfState } from '../../../src/migrations/check/check-state.js';
import { planMigration } from '../../../src/migrations/plan-migration.js';
import { newestLevel, previousLevel } from '../../../src/model/feature-level.js';
import { objectKinds } from '../../../src/store/kinds.js';
import { Store } from '../../../src/store/store.js';
import { LocalProposer } from '../../helpers/local-proposer.js';
import { fixturesDirectory, loadStore } from '../../helpers/upgrades/stored-state.js';

const time = '2027-01-09T00:00:00.000Z';

for (const format of readdirSync(fixturesDirectory).filter((name) => /^(format|level)-/.test(name))) {
  describe(`the migration of the stored state in ${format}`, () => {
    async function migrate(level: number) {
      const before = await loadStore(join(fixturesDirectory, format), 'snapshot and log');
      const local = new LocalProposer(Store.copyOf(before));
      local.commit(planMigration(before, time, level).transaction());
      return { before, after: local.store };
    }

    it('keeps every object, with the content of secrets and configs, and replaces no task', async () => {
      const { before, after } = await migrate(newestLevel);
      assert.equal(after.cluster()!.FeatureLevel, newestLevel);
      for (const kind of objectKinds)
        for (const { ID } of before.list(kind)) assert.ok(after.get(kind, ID), `${kind} ${ID}`);
      for (const kind of ['Secret', 'Config', 'Network', 'AccessToken'] as const)
        assert.deepEqual([...after.list(kind)], [...before.list(kind)]);
      for (const { ID, Spec, SpecVersion } of before.list('Service')) {
        const service = after.get('Service', ID)!;
        assert.deepEqual([service.Spec!.TaskTemplate, service.SpecVersion], [Spec!.TaskTemplate, SpecVersion]);
      }
    });

    it('needs no confirmation from the owner', async () => {
      assert.equal(refusalOfState((await migrate(newestLevel)).before, fixturesDirectory, {}), undefined);
    });

    it('has its old copies of volumes in the trash, with the dates that they had', async () => {
      const { before, after } = await migrate(newestLevel);
      const old = [...before.list('VolumeCopy')].filter(({ Purpose }) => Purpose !== 'standby');
      const datesOf = (all: { ID: string; ExpiresAt: string }[]) => all.map(({ ID, ExpiresAt }) => [ID, ExpiresAt]);
      assert.deepEqual(datesOf(volumeTrash.list(after)), datesOf(old));
      if (format === 'level-6') assert.equal(old.length, 4);
    });

    it('has nothing to do a second time', async () => {
      const { operations, notes } = planMigration((await migrate(previousLevel)).after, time, previousLevel);
      assert.deepEqual({ operations, notes }, { operations: [], notes: [] });
    });
  });
}
