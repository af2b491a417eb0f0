// The data planes' contract on the kernel's, in a network namespace of its own: test/integration/kernel-plane.test.ts runs it there.
import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import { systemClock } from '../../../src/model/async/clock.js';
import { KernelDataPlane } from '../../../src/network/ingress/kernel-data-plane.js';
import { startupGrace_ms } from '../../../src/network/ingress/transitions/startup-grace.js';
import { PortCounters } from '../../../src/network/port-metrics/port-counters.js';
import { systemTools } from '../../../src/network/tools/kernel-tools.js';
import { UserSpaceDataPlane } from '../../../src/network/user-space/user-space-data-plane.js';
import { dataPlaneContract } from './data-plane-contract.js';
import { halfClosedContract } from './half-closed-contract.js';
import { portRangeContract } from './port-range-contract.js';
import { httpResponse, requestMetricsContract } from './request-metrics-contract.js';
import { singleNodeKernel } from './single-node-kernel.js';
import { trafficContract } from './traffic-contract.js';
import { udpAddressesContract } from './udp-addresses-contract.js';

const log = createLogger({ silent: true });
const [asked, servers] = ['10.77.0.1', '10.77.0.2'];

async function create() {
  // Without rules this namespace tracks nothing, so connections of former tests stay listed as open; a new server may get the port of one of them.
  await systemTools.run('conntrack', ['-D', '--reply-src', servers]).catch(() => {}); // none is an error
  let skipped_ms = 0;
  const clock = { ...systemClock, monotonic: () => systemClock.monotonic() + skipped_ms };
  const kernel = await singleNodeKernel('node', asked, log, clock);
  const userSpace = new UserSpaceDataPlane({ log, clock: systemClock });
  const plane = new KernelDataPlane({ userSpace, kernel, ownRoutes: () => [] });
  // The first endpoints have had their time to start listening, so that their refusals reach clients.
  const apply = plane.apply.bind(plane);
  plane.apply = async (...routes) => {
    plane.apply = apply;
    const result = await apply(...routes);
    skipped_ms = startupGrace_ms;
    await kernel.refresh();
    return result;
  };
  return { plane, sources: [userSpace, kernel.traffic] };
}

describe('the kernel data plane', () => {
  dataPlaneContract(async () => (await create()).plane, { asked, servers, carriesBytes: false });
});

describe('half-closed connections in the kernel', () =>
  halfClosedContract(async () => (await create()).plane, { asked, servers }));

describe('the ports of a range', () => portRangeContract({ asked, servers }));

describe('answers over UDP in user space', () => udpAddressesContract([asked, servers]));

describe('traffic in the kernel', () => trafficContract(create, { asked, servers }));

describe('metrics of requests in the kernel', () => {
  const { connect, value, close } = requestMetricsContract(
    async (metrics) => {
      const counters = new PortCounters(systemTools, metrics, log);
      metrics.onRead('port', () => counters.collect());
      return (await create()).plane;
    },
    { asked, servers },
  );

  for (const action of ['delete', 'flush']) {
    it(`go on after "nft ${action} table"`, async () => {
      await (await connect()).echo(httpResponse(200), httpResponse(200));
      assert.equal(await value('requests_total'), 2);
      await systemTools.run('nft', [action, 'table', 'ip', 'shoal_requests']);
      assert.equal(await value('requests_total'), 2);
      await (await connect()).echo(httpResponse(200), httpResponse(200), httpResponse(200));
      assert.equal(await value('requests_total'), 5);
    });
  }

  it('leave no table behind, also when they are read afterwards', async () => {
    await value('requests_total');
    assert.match(await systemTools.run('nft', ['list', 'tables']), /shoal_requests/);
    await close();
    await value('requests_total');
    assert.doesNotMatch(await systemTools.run('nft', ['list', 'tables']), /shoal/);
  });
});
