import assert from 'node:assert/strict';
import { NodePolls } from '../../../../src/manager/usage/node-polls.js';
import type { Node } from '../../../../src/model/types.js';
import { silentLog } from '../../../helpers/worker/worker-node.js';

describe('polls of nodes', () => {
  it('connect to 64 at a time, and to none that was dropped while it waited', async () => {
    let connections = 0;
    const polls = new NodePolls({ connect: () => ({ number: connections++, close() {} }), log: silentLog });
    const nodes = Array.from({ length: 100 }, (_, at) => ({ ID: `node${at}` }) as Node);
    const calls = nodes.map((node) => polls.ask(node, async () => {}));
    assert.equal(connections, 64);
    polls.keepOnly(nodes.slice(0, 90));
    await Promise.all(calls);
    assert.equal(connections, 90);
  });
});
