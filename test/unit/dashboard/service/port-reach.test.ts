import assert from 'node:assert/strict';
import { portReach } from '../../../../src/dashboard/service/overview/port-reach.js';

describe('a published port in the dashboard', () => {
  it('is on every node only if it is not limited to addresses', () => {
    assert.equal(portReach({}), 'on every node');
    assert.equal(portReach({ PublishMode: 'host', HostIPs: ['0.0.0.0'] }), 'on the node of each task');
    assert.equal(portReach({ HostIPs: ['127.0.0.1'] }), 'at 127.0.0.1 only, not reachable from other machines');
    assert.equal(portReach({ HostIPs: ['::1', '10.0.0.5'] }), 'at ::1, 10.0.0.5 only');
  });
});
