import assert from 'node:assert/strict';
import type Docker from 'dockerode';
import { healthOf } from '../../../../src/worker/engine/container-health.js';

const at = (seconds: number) => new Date(seconds * 1000).toISOString();

/** Of a container that the engine calls unhealthy. `probes`: their exit codes, one a second from its start. */
function health(probes: number[], FailingStreak: number, startPeriod_s = 0) {
  const Log = probes.map((ExitCode, index) => ({ ExitCode, Start: at(index + 1) })).slice(-5);
  const State = { StartedAt: at(0), Health: { Status: 'unhealthy', FailingStreak, Log } };
  const Config = { Healthcheck: { Retries: 3, StartPeriod: startPeriod_s * 1e9 } };
  return healthOf({ State, Config } as Docker.ContainerInspectInfo);
}

describe('the health of a container that the engine calls unhealthy', () => {
  it('is what it was before a pause', () => {
    assert.deepEqual([health([0], 0), health([0, 1, 1], 2), health([], 0)], ['healthy', 'healthy', 'starting']);
  });

  it('is unhealthy once enough probes have failed', () => {
    assert.deepEqual([health([0, 1, 1, 1], 3), health([1, 1, 1], 3)], ['unhealthy', 'unhealthy']);
    assert.equal(health([0, 1, 1, 1], 3, 60), 'unhealthy');
  });

  it('keeps its start period after a pause', () => {
    const failures = (count: number) => health(Array(count).fill(1), count, 6.5);
    assert.deepEqual([failures(5), failures(8), failures(9)], ['starting', 'starting', 'unhealthy']);
  });
});
