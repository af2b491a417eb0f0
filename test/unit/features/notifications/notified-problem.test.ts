import assert from 'node:assert/strict';
import { notifiedProblem } from '../../../../src/features/notifications/delivery/notified-problem.js';
import { newProblem } from '../../../../src/manager/status/judgement.js';

describe('the notification of a failed task', () => {
  it("suggests its service's log, which outlasts the task", () => {
    const Facts = { service: 'web', task: 'task1' };
    const problem = newProblem('tasks-failing', 'id', { Severity: 'error', Message: 'failed', Remedy: '', Facts });
    assert.equal(notifiedProblem(problem, '').Command, 'shoal service logs --raw --tail 100 web');
  });
});
