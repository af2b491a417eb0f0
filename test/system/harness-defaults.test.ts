import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defaultsFields } from '../../src/model/defaults/versions.js';
import { newestLevel } from '../../src/model/feature-level.js';
import { packageRoot } from '../../src/model/package-root.js';
import type { View } from '../../src/store/view.js';
import { TestCluster } from '../helpers/manager/dispatcher-cluster.js';
import { ReconcileHarness } from '../helpers/manager/reconcile-harness.js';
import { MemoryBackend } from '../helpers/memory-backend.js';
import { StandbyCluster } from '../helpers/standby-cluster.js';

function sourcesWith(matches: (text: string) => boolean, ...directories: string[]): string[] {
  return directories
    .flatMap((directory) =>
      readdirSync(join(packageRoot(), directory), { recursive: true }).map((path) => `${directory}/${path}`),
    )
    .filter((path) => path.endsWith('.ts') && matches(readFileSync(join(packageRoot(), path), 'utf8')))
    .sort();
}

function assertNewest(view: View): void {
  assert.deepEqual({ ...view.cluster() }, { ...view.cluster(), FeatureLevel: newestLevel, ...defaultsFields() });
}

describe('test harnesses', () => {
  it('start with the newest defaults', async () => {
    assertNewest(new MemoryBackend().initCluster().view);
    assertNewest(new ReconcileHarness().store);
    assertNewest(new StandbyCluster().store);
    const cluster = await TestCluster.start(1);
    try {
      assertNewest(cluster.managers[0]!.store);
    } finally {
      await cluster.stop();
    }
  });

  it('give each store a new cluster, because a store without one has the oldest defaults', () => {
    const lacksCluster = (text: string) =>
      /new (Store|LocalProposer|TestLog)\(|'create',\s+Cluster\b/.test(text) && !text.includes('newClusterFields(');
    // These only store or load what they are given.
    assert.deepEqual(sourcesWith(lacksCluster, 'bench', 'test/helpers'), [
      'bench/events.ts',
      'bench/raft/snapshot.ts',
      'test/helpers/local-proposer.ts',
      'test/helpers/test-log.ts',
      'test/helpers/upgrades/record-stored-state.ts',
      'test/helpers/upgrades/stored-state.ts',
    ]);
  });

  it('choose older defaults by version, never by the stored fields', () => {
    const setsField = (text: string) => /[{,]\s+(InitialFeatureLevel|RebalancesByDefault)\b/.test(text);
    const found = sourcesWith(setsField, 'bench', 'test/helpers', 'test/system', 'test/unit');
    assert.deepEqual(found, []);
  });
});
