import assert from 'node:assert/strict';
import { ChangeMonitor } from '../../../../src/network/kernel/change-monitor.js';
import type { BackgroundCommandEvents } from '../../../../src/network/tools/background-command.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

function createMonitor(missing?: string) {
  const clock = new ManualClock();
  const started = new Map<string, BackgroundCommandEvents>();
  const alive = new Set<BackgroundCommandEvents>();
  const told = { changes: 0, deleted: '' };
  const tools = {
    start: (command: string, args: readonly string[], events: BackgroundCommandEvents) => {
      if (command === missing) return undefined;
      started.set([command, ...args].join(' '), events);
      alive.add(events);
      return { stop: async () => void (alive.delete(events) && events.onEnd()) };
    },
  } as unknown as KernelTools;
  const monitor = new ChangeMonitor({
    tools,
    clock,
    onChange: () => {
      told.changes += 1;
    },
    onDeletedRules: (text) => {
      told.deleted += text;
    },
  });
  monitor.start();
  return { clock, monitor, started, alive, told };
}

describe('the monitor of the kernel', () => {
  it('reports that it has begun, since changes before were not seen, and every change', () => {
    const { monitor, started, told } = createMonitor();
    assert.deepEqual([monitor.isComplete, told.changes], [true, 1]);
    monitor.start();
    assert.equal(told.changes, 1);
    for (const { onOutput } of started.values()) onOutput('something\n');
    assert.deepEqual(told, { changes: 1 + started.size, deleted: 'something\n' });
  });

  it('replaces its processes every ten minutes, without a gap or a broken line', async () => {
    const { clock, monitor, started, alive, told } = createMonitor();
    const first = started.get('nft monitor destroy')!;
    first.onOutput('delete ta');
    await clock.advance(600_000);
    assert.equal(alive.size, 8);
    started.get('nft monitor destroy')!.onOutput('delete rule\n');
    first.onOutput('ble\n');
    assert.equal(told.deleted, 'delete rule\ndelete table\n');
    await clock.advance(5_000);
    assert.deepEqual([alive.size, alive.has(first), monitor.isComplete], [4, false, true]);
    await clock.advance(595_000);
    assert.equal(alive.size, 8);
    await monitor.close();
    assert.equal(alive.size, 0);
    await clock.advance(600_000);
    assert.equal(alive.size, 0);
  });

  it('does not count as complete without one of its commands, which is started again after a minute', async () => {
    assert.equal(createMonitor('nft').monitor.isComplete, false);
    const { clock, monitor, started, told } = createMonitor();
    [...started.values()][0]!.onEnd();
    monitor.start();
    assert.equal(monitor.isComplete, false);
    await clock.advance(60_000);
    monitor.start();
    assert.deepEqual([monitor.isComplete, told.changes], [true, 2]);
  });
});
