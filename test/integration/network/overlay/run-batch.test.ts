import assert from 'node:assert/strict';
import { runBatch } from '../../../../src/network/overlay/apply-tunnel.js';
import { systemTools } from '../../../../src/network/tools/kernel-tools.js';

describe('a batch of bridge commands', () => {
  const bridge = (...lines: string[]) => runBatch('bridge', lines, systemTools);

  it('leaves out ports that are gone, and reports everything else', async () => {
    await bridge('link set dev nosuchport0 hairpin on', 'link set dev nosuchport1 hairpin on');
    await assert.rejects(bridge('link set dev nosuchport0 hairpin on', 'nonsense'), /nonsense/);
  });
});
