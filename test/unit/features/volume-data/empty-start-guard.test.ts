import assert from 'node:assert/strict';
import { hasItsData } from '../../../../src/features/volume-data/lost/empty-start-guard.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('the check that the volumes of a task have data', () => {
  it('holds the task back when it fails', async () => {
    const task = complete('Task', { VolumesWithData: { Volumes: [{ Name: 'data' }] } });
    const machine = { findEmpty: () => Promise.reject(new Error('EIO')) };
    await assert.rejects(
      hasItsData({ clock: new ManualClock() }, machine, task, new AbortController().signal, () => {}),
      { code: 'unavailable', message: /failed: EIO$/, reasons: [reason('volume-unchecked', {})] },
    );
  });
});
