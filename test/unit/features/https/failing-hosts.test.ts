import assert from 'node:assert/strict';
import { FailingHosts } from '../../../../src/features/https/entrance/failing-hosts.js';

/** `windows`: of each, `SUCCEEDED/FAILED`. */
function isFailingAfter(windows: string): boolean {
  const hosts = new FailingHosts();
  for (const window of windows.split(' ')) {
    const [succeeded = 0, failed = 0] = window.split('/').map(Number);
    hosts.add([{ serviceID: 's', host: 'shop.test', answers: [0, succeeded, 0, 0, failed], duration_s: 0 }]);
    hosts.closeWindow();
  }
  return hosts.list().length > 0;
}

describe('a host of a route', () => {
  for (const [what, windows, expected] of [
    ['fails once most requests have failed for three windows', '1/9 1/9 1/9', true],
    ['fails with few visitors too', '0/4 0/0 0/0 0/4 0/0 0/4', true],
    ['keeps failing just below the threshold', '1/9 1/9 1/9 6/4', true],
    ['does not fail by a short burst', '0/500 0/500 9/0 0/500', false],
    ['does not fail by a few requests', '0/1 0/1 0/1 0/1', false],
    ['does not fail by a minority', '60/40 60/40 60/40', false],
    ['recovers with one good window', '0/9 0/9 0/9 5/0', false],
    ['recovers after five minutes without requests', `0/9 0/9 0/9${' 0/0'.repeat(30)}`, false],
  ] as const)
    it(what, () => assert.equal(isFailingAfter(windows), expected));
});
