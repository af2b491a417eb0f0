import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { objectKinds } from '../../../src/store/kinds.js';
import { fieldsWithoutValue } from '../../helpers/upgrades/field-values.js';
import {
  dumpObjects,
  fixtureOf,
  loadBackup,
  loadStore,
  oldDefaultsBackupFile,
  rareEntryFile,
  rareObjectsFile,
  recordedVersions,
} from '../../helpers/upgrades/stored-state.js';

describe('the fields in the stored state of releases', () => {
  for (const release of recordedVersions.filter(({ featureLevel }) => featureLevel >= 6)) {
    it(`of level ${release.featureLevel} each have a value that ${release.version} has written`, async () => {
      assert.deepEqual(await fieldsWithoutValue(release), []);
    });
  }

  it('are read as 0.5.0 reads them, also the rare ones', async () => {
    const release = recordedVersions.find(({ version }) => version === '0.5.0')!;
    const store = await loadStore(fixtureOf(release), 'snapshot and log');
    assert.ok(store.apply(store.index + 1, readFileSync(rareEntryFile)).ok);
    const loaded = dumpObjects(store, release, [...objectKinds]).map((line) => JSON.parse(line));
    for (const line of readFileSync(rareObjectsFile, 'utf8').trimEnd().split('\n'))
      assert.partialDeepStrictEqual(loaded, [JSON.parse(line)]);
  });

  it('include old defaults, with values that 0.5.0 has kept for the cluster and for a service', async () => {
    const store = await loadBackup(oldDefaultsBackupFile);
    assert.partialDeepStrictEqual(store.cluster()!.Defaults, {
      Version: '0.4',
      Kept: [
        { Name: 'firewall-match', Value: 'task-port', Service: '' },
        { Name: 'http-default-port', Value: 'fixed', Service: 'site' },
      ],
    });
  });
});
