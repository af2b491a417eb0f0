import assert from 'node:assert/strict';
import { createReadStream, readFileSync } from 'node:fs';
import { openBackup } from '../../../src/manager/backup/open-backup.js';
import { EventHistory } from '../../../src/manager/event-store/event-history.js';
import { storedLevelOf } from '../../../src/migrations/store-rules.js';
import { Store } from '../../../src/store/store.js';
import {
  backupFileOf,
  backupPassphrase,
  dumpObjects,
  eventsFileOf,
  fixtureOf,
  loadStore,
  missingKinds,
  objectsFileOf,
  recordedVersions,
} from '../../helpers/upgrades/stored-state.js';

/** Internal fields that have kept their number under another name. */
const renamedSince: Record<string, Record<string, string>> = {
  '0.1.0': {
    BornIndex: 'CreatedIndex',
    Inside: 'ContainerAddress',
    Obstacle: 'UnsupportedReason',
    OnlyNodeID: 'TargetNodeID',
  },
};

for (const release of recordedVersions) {
  describe(`the stored state of ${release.version}`, () => {
    it('has every kind of object that the release can store', async () => {
      for (const source of ['snapshot', 'log'] as const) {
        const store = await loadStore(fixtureOf(release), source);
        assert.equal(storedLevelOf(store.cluster()!), release.featureLevel);
        assert.deepEqual(missingKinds(store, release), []);
      }
    });

    for (const source of ['snapshot and log', 'log'] as const) {
      it(`gives every object as the release reads it, from the ${source}`, async () => {
        const recorded = readFileSync(objectsFileOf(release), 'utf8').trimEnd().split('\n');
        const loaded = dumpObjects(await loadStore(fixtureOf(release), source), release);
        assert.equal(loaded.length, recorded.length);
        for (const [index, line] of recorded.entries()) {
          const expected = JSON.parse(
            line.replace(/(?<=")\w+(?=":)/g, (name) => renamedSince[release.version]?.[name] ?? name),
          );
          assert.deepEqual(withoutNewEmptyFields(JSON.parse(loaded[index]!), expected), expected);
        }
      });
    }

    if (release.featureLevel < 5) return; // it stored no events

    it('gives every event as the release reads it', async () => {
      const recorded = readFileSync(eventsFileOf(release), 'utf8').trimEnd().split('\n');
      const history = new EventHistory(() => 0);
      await loadStore(fixtureOf(release), 'snapshot and log', new Store(undefined, undefined, history));
      assert.deepEqual(
        JSON.parse(JSON.stringify(history.list())),
        recorded.map((line) => JSON.parse(line)),
      );
    });

    it('has a backup file that opens with every kind of object', async () => {
      const { header, store } = await openBackup(createReadStream(backupFileOf(release)), backupPassphrase);
      assert.equal(header.version, release.version);
      assert.deepEqual(missingKinds(store, release), []);
    });
  });
}

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;
const isEmpty = (value: unknown) => (isObject(value) ? Object.keys(value).length === 0 : !value);

/** Fields that were added after the release are read with their default values. */
function withoutNewEmptyFields(loaded: unknown, recorded: unknown): unknown {
  if (!isObject(loaded) || !isObject(recorded)) return loaded;
  if (Array.isArray(loaded)) return loaded.map((item, index) => withoutNewEmptyFields(item, recorded[index]));
  return Object.fromEntries(
    Object.entries(loaded)
      .filter(([name, value]) => name in recorded || !isEmpty(value))
      .map(([name, value]) => [name, withoutNewEmptyFields(value, recorded[name])]),
  );
}
