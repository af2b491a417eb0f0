import assert from 'node:assert/strict';
import { incompatibility, newestLevel, previousLevel, versionOfLevel } from '../../../src/model/feature-level.js';
import { shoalVersion } from '../../../src/model/version.js';
import { releases } from '../../helpers/upgrades/releases.js';

describe('feature levels', () => {
  it('end with one that the version of this build has', () => {
    assert.ok(shoalVersion().localeCompare(versionOfLevel(newestLevel), 'en', { numeric: true }) >= 0);
  });

  it('begin with that of the latest release', () => {
    const { version, featureLevel } = releases.at(-1)!;
    assert.deepEqual([previousLevel, versionOfLevel(previousLevel)], [featureLevel, version]);
  });

  const previous = { level: previousLevel, newestLevel: previousLevel, version: '0.5.0' };

  it('let managers of another version take part while the cluster has a level that both support', () => {
    assert.equal(incompatibility(previous, previousLevel), undefined);
    assert.equal(incompatibility({ level: 0, newestLevel, version: '0.6.0' }, newestLevel), undefined);
    assert.equal(
      incompatibility({ level: newestLevel, newestLevel: newestLevel + 1, version: '9.0.0' }, newestLevel),
      undefined,
    );
  });

  it('keep out the previous release once the level has risen', () => {
    assert.match(incompatibility(previous, newestLevel)!, /need shoal 0\.6\.0 or newer; the caller has 0\.5\.0/);
  });

  it('keep out older releases at any level', () => {
    const older = { level: 5, newestLevel: 5, version: '0.4.0' };
    assert.match(incompatibility(older, 5)!, /need shoal 0\.5\.0 or newer; the caller has 0\.4\.0/);
    assert.match(incompatibility({ level: 2, newestLevel: 0, version: '' }, 0)!, /the caller has an older one/);
  });

  it('say when this build is too old for the cluster of the caller', () => {
    const newer = { level: newestLevel + 1, newestLevel: newestLevel + 1, version: '7.1.0' };
    assert.match(incompatibility(newer, newestLevel)!, /upgrade this manager to shoal 7\.1\.0/);
  });
});
