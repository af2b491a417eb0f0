import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { nextMassSilence } from '../../../../src/model/node/mass-silence.js';
import { massSilenceLabels } from '../../../../src/model/node/mass-silence-labels.js';

describe('two thirds of the nodes that are marked down 40 s apart', () => {
  it('are a mass silence only in a cluster whose heartbeat period may have been lengthened', () => {
    const cluster = complete('Cluster', { Spec: { Labels: { [massSilenceLabels.period.name]: '10m' } } });
    const thirds = [
      { Status: { State: 'ready' as const } },
      ...[0, 40_000].map((at) => ({ SilentAt: new Date(at).toISOString() })),
    ];
    const nodes = (length: number) => Array.from({ length }, (_, at) => complete('Node', thirds[at % 3]!));
    assert.equal(nextMassSilence(cluster, nodes(63), 40_000), undefined);
    assert.equal(nextMassSilence(cluster, nodes(66), 40_000)?.Since, new Date(0).toISOString());
  });
});
