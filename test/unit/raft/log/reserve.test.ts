import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import winston from 'winston';
import { ReserveFile, reserveName } from '../../../../src/raft/log/reserve.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedDisk } from '../../../helpers/raft/simulated-disk.js';

describe('the reserve of the Raft log', () => {
  const size_bytes = 16_000;
  let device: SimulatedDisk;
  let clock: ManualClock;
  let reserve: ReserveFile;
  const content = () => device.content(reserveName);

  async function start(capacity = Number.POSITIVE_INFINITY): Promise<void> {
    [device, clock] = [new SimulatedDisk(), new ManualClock()];
    device.faults.capacity = capacity;
    reserve = new ReserveFile(device.mount(), { size_bytes, clock, log: winston.createLogger({ silent: true }) });
    await new Promise(setImmediate);
  }
  afterEach(async () => {
    await reserve.close();
    assert.equal(clock.waiting, 0);
  });

  it('takes its space on a file system that compresses, and needs no timer then', async () => {
    await start();
    assert.ok(gzipSync(content()).length >= size_bytes);
    assert.equal(clock.waiting, 0);
  });

  it('is filled only while four times as much is free', async () => {
    await start(4 * size_bytes - 1);
    assert.equal(content().length, 0);
    assert.equal(await reserve.release(100), false);
    device.faults.capacity++;
    await clock.advance(30_000);
    assert.equal(content().length, size_bytes);
  });

  it('is refilled after a release', async () => {
    await start();
    assert.equal(await reserve.release(100), true);
    assert.equal(content().length, size_bytes - 100);
    await clock.advance(30_000);
    assert.equal(content().length, size_bytes);
  });

  it('stays open for two minutes', async () => {
    await start();
    device.faults.capacity = 0;
    await reserve.release(size_bytes);
    reserve.open();
    await clock.advance(119_000);
    assert.equal(await reserve.release(100), true);
    await clock.advance(1_000);
    assert.equal(await reserve.release(100), false);
    assert.equal(content().length, size_bytes / 2 - 100);
  });
});
