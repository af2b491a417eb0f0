import assert from 'node:assert/strict';
import { suggest } from '../../../src/model/suggestions.js';

describe('suggestions for mistyped names', () => {
  const names = ['config', 'network', 'node', 'secret', 'service', 'stack', 'swarm', 'update', 'version'];

  it('are names with the same start or at most two typing errors', () => {
    for (const [word, meant] of [
      ['servcie', ['service']],
      ['SERVICE', ['service']],
      ['nodes', ['node']],
      ['net', ['network']],
      ['stak', ['stack']],
      ['updaet', ['update']],
      ['upgrade', []],
      ['ls', []],
      ['', []],
      ['x'.repeat(10_000), []],
    ] as const) {
      assert.deepEqual(suggest(word, names), meant, word);
    }
  });

  it('are at most five', () => {
    assert.equal(
      suggest(
        'up',
        Array.from({ length: 20 }, (_, at) => `update-${at}`),
      ).length,
      5,
    );
  });
});
