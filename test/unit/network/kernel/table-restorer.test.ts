import assert from 'node:assert/strict';
import { TableRestorer } from '../../../../src/network/kernel/table-restorer.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

/** Restorations take 50 ms. */
function createRestorer() {
  const clock = new ManualClock();
  const restored: number[] = [];
  const restore = async () => {
    restored.push(clock.monotonic());
    await new Promise<void>((resolve) => clock.after(50, resolve));
  };
  const restorer = new TableRestorer({ clock, restore });
  return { clock, restored, write: (text: string) => restorer.read(text) };
}

describe('nftables tables that another program deletes', () => {
  it('are restored at once if they are ours', () => {
    const { restored, write } = createRestorer();
    write('delete table ip filter\ndelete table ip shoal_compared\ndelete table inet shoal\n');
    assert.equal(restored.length, 0);
    write('delete table ip shoal\n');
    assert.equal(restored.length, 1);
  });

  it('take a tenth of the time at most when they are deleted again and again', async () => {
    const { clock, restored, write } = createRestorer();
    for (let time_ms = 0; time_ms < 10_900; time_ms += 10) {
      write('delete table ip shoal\n');
      await clock.advance(10);
    }
    assert.equal(restored.length, 20);
    await clock.advance(1_000);
    assert.equal(restored.length, 21, 'the last deletion is not forgotten');
    await clock.advance(60_000);
    assert.equal(restored.length, 21);
  });
});
