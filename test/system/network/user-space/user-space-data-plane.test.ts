import { createLogger } from 'winston';
import { type Clock, systemClock } from '../../../../src/model/async/clock.js';
import { UserSpaceDataPlane } from '../../../../src/network/user-space/user-space-data-plane.js';
import { dataPlaneContract } from '../../../helpers/network/data-plane-contract.js';
import { requestMetricsContract } from '../../../helpers/network/request-metrics-contract.js';
import { trafficContract } from '../../../helpers/network/traffic-contract.js';

const log = createLogger({ silent: true });

/** Its time passes with its timers alone, so that a connection does not become idle while this process stands still. */
function clockOfTimers(): Clock {
  let now_ms = 0;
  return {
    now: systemClock.now,
    monotonic: () => now_ms,
    after(delay_ms, call) {
      const due_ms = now_ms + delay_ms;
      return systemClock.after(delay_ms, () => {
        now_ms = Math.max(now_ms, due_ms);
        call();
      });
    },
  };
}

describe('the user-space plane', () => {
  dataPlaneContract(() => new UserSpaceDataPlane({ log, clock: clockOfTimers(), idle_ms: 300 }));
});

describe('traffic in user space', () => {
  trafficContract(async () => {
    const plane = new UserSpaceDataPlane({ log, clock: systemClock });
    return { plane, sources: [plane] };
  });
});

describe('metrics of requests in user space', () => {
  requestMetricsContract(async (metrics) => new UserSpaceDataPlane({ log, clock: systemClock, metrics }));
});
