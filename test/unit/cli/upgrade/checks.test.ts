import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { examineNode, quorumProblem, stateProblem } from '../../../../src/cli/upgrade/checks.js';
import { unitIn } from '../../../../src/cli/upgrade/daemon-process.js';

const managers = (...reachable: boolean[]) =>
  reachable.map((is, at) => ({
    ID: `n${at}`,
    Description: { Hostname: `node${at}` },
    ManagerStatus: { Reachability: is ? 'reachable' : 'unreachable' } as const,
  }));

describe('a restart for an upgrade', () => {
  it('is refused while it would cost the managers their quorum', () => {
    assert.equal(quorumProblem(undefined, 'n0'), undefined, 'a worker');
    assert.equal(quorumProblem(managers(true), 'n0'), undefined, 'the only manager');
    assert.equal(quorumProblem(managers(true, true, true), 'n0'), undefined);
    assert.equal(quorumProblem(managers(false, true, true), 'n0'), undefined, 'the one that is away is restarted');
    assert.match(
      quorumProblem(managers(true, false, true), 'n0') ?? '',
      /1 of 3 would be left, and 2 .* bring back node1 first/,
    );
    assert.match(quorumProblem(managers(true, true), 'n0') ?? '', /add a third manager first/);
    assert.equal(quorumProblem(managers(true, true, true, true, false), 'n0'), undefined);
  });

  /** What is found if the list of nodes is `listAt` a time, and how long that takes by the command's clock. */
  async function examined(listAt: (time_ms: number) => unknown) {
    let time_ms = 0;
    const context = {
      client: { get: async (path: string) => (path === '/nodes' ? listAt(time_ms) : {}) },
      clock: { monotonic: () => time_ms },
      sleep: async (pause_ms: number) => {
        time_ms += pause_ms;
      },
    };
    const { problem } = await examineNode(context as never, { ControlAvailable: true, NodeID: 'n0' });
    return { problem: problem?.replace(/.*; /, ''), time_ms };
  }

  it('waits for the report that a manager is back, and for nothing else', async () => {
    assert.deepEqual(await examined((at_ms) => managers(true, at_ms >= 1000, true)), {
      problem: undefined,
      time_ms: 1000,
    });
    assert.deepEqual(await examined(() => managers(true, false, true)), {
      problem: 'bring back node1 first',
      time_ms: 5000,
    });
    assert.deepEqual(await examined(() => managers(true, true)), { problem: 'add a third manager first', time_ms: 0 });
    assert.deepEqual(await examined(() => managers(true, true, true, true, false)), { problem: undefined, time_ms: 0 });
  });

  it('is refused when the installed version cannot open the state', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'shoal-upgrade-'));
    try {
      assert.equal(await stateProblem(directory, ''), undefined, 'a node in no cluster');
      writeFileSync(join(directory, 'node.json'), '{"format": 99}');
      assert.match((await stateProblem(directory, '')) ?? '', /node\.json: damaged: format: 99 is not 1/);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it('finds the systemd unit of a process, in both versions of control groups', () => {
    assert.equal(unitIn('0::/system.slice/shoal.service\n'), 'shoal.service');
    assert.equal(unitIn('5:cpu:/\n1:name=systemd:/system.slice/shoal.service\n0::/\n'), 'shoal.service');
    assert.equal(unitIn('1:name=systemd:/\n0::/system.slice/shoal.service\n'), 'shoal.service');
    assert.equal(unitIn('0::/user.slice/user-0.slice/session-3.scope\n'), undefined);
    assert.equal(unitIn('0::/\n'), undefined);
  });
});
