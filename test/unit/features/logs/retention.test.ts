import assert from 'node:assert/strict';
import { type LogPool, type LogSegment, surplusSegments } from '../../../../src/worker/logs/retention.js';

const mebibyte = 1024 ** 2;
const segments = (count: number, pool: LogPool, serviceID: string, bytes = mebibyte): LogSegment[] =>
  Array.from({ length: count }, (_, at) => ({
    ...{ pool, serviceID, bytes, taskID: '', slot: '' },
    ...{ name: `${serviceID}${at}`, keptSince_ms: 0, first_ms: at, last_ms: at },
  }));
const surplus = (...all: LogSegment[][]) => surplusSegments(all.flat(), 1e12, 0).map(({ name }) => name);

describe('a full log archive', () => {
  it('drops the oldest lines of the service that logs the most', () => {
    assert.deepEqual(surplus(segments(8, 'tasks', 'quiet'), segments(250, 'tasks', 'loud')), ['loud0', 'loud1']);
  });

  it('has 512 MiB on any large disk, and takes no space from other tasks for crashes or requests', () => {
    const full = [segments(256, 'tasks', 'good'), segments(129, 'crashes', 'bad'), segments(129, 'access', 'visit')];
    assert.deepEqual(surplus(...full), ['bad0', 'visit0']);
  });

  it('limits the number of small files', () => {
    assert.ok(surplus(segments(11_000, 'tasks', 'job', 50)).length >= 1_000);
  });
});
