import assert from 'node:assert/strict';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('the limitations of a node', () => {
  let clock: ManualClock;
  let daemon: NodeLimitations;
  let worker: NodeLimitations;
  let reports: string[];
  const report = () =>
    void reports.push(
      worker
        .report(report)
        .map(({ Reason }) => Reason)
        .join(),
    );
  beforeEach(() => {
    [clock, reports] = [new ManualClock(), []];
    daemon = new NodeLimitations(clock);
    worker = daemon.forWorker();
    report();
  });

  it('are reported together when they begin and end, and cost nothing in between', async () => {
    daemon.set('normal-priority', 'denied');
    worker.set('no-tmpfs', 'full');
    await clock.advance(60_000);
    worker.set('no-tmpfs', 'full');
    assert.equal(clock.waiting, 0);
    daemon.set('normal-priority', undefined);
    await clock.advance(60_000);
    assert.deepEqual(reports, ['', 'full,denied', 'full']);
  });

  it('include a failure that is retried only if it lasts, whatever its reasons', async () => {
    for (const reason of ['brief', undefined, 'first', 'second']) {
      worker.set('routes-outdated', reason);
      await clock.advance(10_000);
    }
    assert.deepEqual(reports, ['', 'second']);
  });

  it("keep only the daemon's when the node leaves and joins again", () => {
    daemon.set('normal-priority', 'denied');
    worker.set('no-tmpfs', 'full');
    assert.equal(daemon.list().length, 2);
    worker.close();
    worker.set('subnet-overlap', 'late');
    assert.deepEqual([daemon.list().length, daemon.forWorker().list().length, clock.waiting], [1, 1, 0]);
  });
});
