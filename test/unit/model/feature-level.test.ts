import assert from 'node:assert/strict';
import {
  featureLevelOf,
  incompatibility,
  newestLevel,
  oldestLevel,
  versionOfLevel,
} from '../../../src/model/feature-level.js';
import { shoalVersion } from '../../../src/model/version.js';
import { releases } from '../../helpers/upgrades/releases.js';

describe('feature levels', () => {
  const released = { level: 2, newestLevel: 0, version: '' }; // what 0.1.0 sends

  it('end with one that the version of this build has', () => {
    assert.ok(shoalVersion().localeCompare(versionOfLevel(newestLevel), 'en', { numeric: true }) >= 0);
  });

  it('are those of the releases', () => {
    assert.equal(releases[0].featureLevel, oldestLevel);
    for (const { version, featureLevel } of releases) {
      assert.ok(version.localeCompare(versionOfLevel(featureLevel), 'en', { numeric: true }) >= 0, version);
    }
  });

  it('let managers of another version take part while the cluster has a level that both support', () => {
    assert.equal(incompatibility(released, 2), undefined);
    assert.equal(incompatibility({ level: oldestLevel, newestLevel, version: '0.2.0' }, newestLevel), undefined);
    assert.equal(incompatibility({ level: 2, newestLevel: newestLevel + 1, version: '0.9.0' }, 2), undefined);
  });

  it('keep out one that is too old, and say which version it needs', () => {
    assert.match(
      incompatibility(released, 3)!,
      /feature level 3, which needs shoal 0\.2\.0 or newer; the caller has 0\.1\.0/,
    );
  });

  it('say when this build is too old for the cluster of the caller', () => {
    const newer = { level: newestLevel + 1, newestLevel: newestLevel + 1, version: '7.1.0' };
    assert.match(incompatibility(newer, newestLevel)!, /upgrade this manager to shoal 7\.1\.0/);
  });

  it('follow from the state, also where a build did not record the level', () => {
    assert.equal(featureLevelOf(undefined), newestLevel);
    assert.equal(featureLevelOf({ FeatureLevel: 0, LastAllocated: null }), 2);
    assert.equal(
      featureLevelOf({ FeatureLevel: 0, LastAllocated: { NodeNumber: 1, NetworkNumber: 0, Subnets: [] } }),
      3,
    );
    assert.equal(featureLevelOf({ FeatureLevel: 4, LastAllocated: null }), 4);
  });
});
