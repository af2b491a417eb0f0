import assert from 'node:assert/strict';
import type { FeatureSession } from '../../../../src/manager/dispatcher/dispatcher-feature.js';
import { ImageIndex } from '../../../../src/manager/images/image-index.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { ReportedImageInit } from '../../../../src/model/types.js';
import type { Store } from '../../../../src/store/store.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('the index of the images of nodes', () => {
  /** Every node has reported the same `web:latest`, which the last one got last. */
  function indexOf(count: number) {
    const ids = Array.from({ length: count }, (_, at) => String(at));
    const requested: string[] = [];
    const sessions = ids.map((nodeID): FeatureSession => ({ nodeID, send: () => requested.push(nodeID) }));
    const get = () => ({ Status: { State: 'ready' } });
    const store = {
      count: () => count,
      list: () => ids.map((ID) => ({ ID })),
      get,
    } as unknown as Store;
    const index = new ImageIndex({ store, clock: new ManualClock(), sessionOf: (id) => sessions[Number(id)] });
    const report = (node: number, Images: ReportedImageInit[], fields = {}) =>
      index.receive(sessions[node]!, complete('FromNode', { ImageReport: { IsComplete: true, Images, ...fields } }));
    for (const at of ids.keys()) report(at, [{ Reference: 'web:latest', Variant: 'pulled', TaggedAt: at }]);
    const asked = (image: string) => {
      const skippable = index.skippableNodes(image);
      return ids.filter((id) => !skippable.includes(id)).map(Number);
    };
    return { index, sessions, requested, report, asked };
  }

  it('requests reports once from each node, and only in a large cluster', () => {
    for (const [count, requests] of [
      [64, 0],
      [65, 65],
    ] as const) {
      const { index, requested } = indexOf(count);
      for (const _ of [1, 2]) index.recordCommit();
      assert.equal(requested.length, requests);
    }
  });

  it('leaves the three newest holders of each image under a name to be asked, whatever their clocks', () => {
    const { report, asked } = indexOf(100);
    report(5, [{ Reference: 'web:latest', Variant: 'built' }]);
    report(6, [{ Reference: 'web:latest', Variant: 'pulled', TaggedAt: 60_000 }], { Now: 60_000 });
    assert.deepEqual(asked('docker.io/library/web'), [5, 97, 98, 99]);
    assert.deepEqual(asked('db'), []);
  });

  it('finds a pinned image by its name, the name of its copy and its digest, and any image by its ID', () => {
    const { report, asked } = indexOf(100);
    const hash = 'a'.repeat(64);
    for (const [at, Reference] of ['app:1', 'app:shoal-aaaaaaaaaaaa', `sha256:${hash}`, 'app:2'].entries())
      report(at, [{ Reference }]);
    assert.deepEqual(asked(`app:1@sha256:${hash}`), [0, 1, 2]);
    for (const id of [hash, `sha256:${hash}`]) assert.deepEqual(asked(id), [2]);
  });

  it('skips no node whose report is withdrawn, too long, or from an earlier session', () => {
    const { sessions, report, asked } = indexOf(100);
    report(1, [], { IsComplete: false });
    report(2, Array(1_001).fill({}));
    sessions[3] = { ...sessions[3]! };
    assert.deepEqual(asked('db'), [1, 2, 3]);
  });
});
