// The data planes' contract on the kernel's, in a network namespace of its own: test/integration/kernel-plane.full.test.ts runs it there.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { createLogger } from 'winston';
import { systemClock } from '../../../src/model/async/clock.js';
import { KernelDataPlane } from '../../../src/network/ingress/kernel-data-plane.js';
import { startupGrace_ms } from '../../../src/network/ingress/transitions/startup-grace.js';
import { systemTools } from '../../../src/network/tools/kernel-tools.js';
import { PortCounters } from '../../../src/network/traffic/port-counters.js';
import { UserSpaceDataPlane } from '../../../src/network/user-space/user-space-data-plane.js';
import { freePort } from '../net.js';
import { dataPlaneContract, route } from './data-plane-contract.js';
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
  return { plane, kernel, sources: [userSpace, kernel.traffic] };
}

describe('the kernel data plane', () => {
  dataPlaneContract(async () => (await create()).plane, { asked, servers, carriesBytes: false });
});

describe('a keep-alive client of a server whose headers are too long for the rules', () => {
  it('moves to the next task after one more request', async () => {
    const { plane } = await create();
    const [port, agent] = [await freePort(), new http.Agent({ keepAlive: true })];
    const tasks: http.Server[] = [];
    const replaceTask = async (task: string) => {
      const server = http.createServer((_, response) => response.setHeader('X', 'x'.repeat(900)).end(task));
      server.keepAliveTimeout = 0;
      tasks.push(server);
      await once(server.listen(0, servers), 'listening');
      await plane.apply([route(port, [{ task, port: (server.address() as AddressInfo).port }], {}, servers)]);
    };
    const post = async () =>
      text((await once(http.request({ host: asked, port, agent, method: 'POST' }).end('x'), 'response'))[0]);
    try {
      await replaceTask('old');
      await post();
      await replaceTask('new');
      assert.deepEqual([await post(), await post()], ['old', 'new']);
    } finally {
      agent.destroy();
      for (const server of tasks) server.close();
      await plane.close();
    }
  });
});

describe('deleting an entry of connection tracking by its reply tuple', () => {
  for (const [family, client, published, task, other] of [
    ['ipv4', '192.0.2.1', '192.0.2.2', '192.0.2.3', '192.0.2.4'],
    ['ipv6', '2001:db8::1', '2001:db8::2', '2001:db8::3', '2001:db8::4'],
  ] as const) {
    it(`spares a connection from the same client port to another task (${family})`, async () => {
      const original = `-p tcp -s ${client} -d ${published} --sport 40000 --dport 8080`;
      const reply = `-r ${task} -q ${client} --reply-port-src 80 --reply-port-dst 40000`;
      const conntrack = (line: string) => systemTools.run('conntrack', line.split(' '));
      const listAfterDeleting = (address: string) => {
        systemTools.deleteByReplyTuple!({ server: { address, port: 80 }, client: { address: client, port: 40_000 } });
        return conntrack(`-L -f ${family} ${original}`);
      };
      await conntrack(`-I ${original} ${reply} --state TIME_WAIT -t 120`);
      // More errors than the socket's buffer holds.
      const absent = { server: { address: other, port: 81 }, client: { address: client, port: 1 } };
      for (let count = 0; count < 5000; count++) systemTools.deleteByReplyTuple!(absent);
      assert.match(await listAfterDeleting(other), /TIME_WAIT/);
      assert.equal(await listAfterDeleting(task), '');
    });
  }
});

describe('half-closed connections in the kernel', () =>
  halfClosedContract(async () => (await create()).plane, { asked, servers }));

describe('the ports of a range', () => portRangeContract({ asked, servers }));

describe('answers over UDP in user space', () => udpAddressesContract([asked, servers]));

describe('traffic in the kernel', () => {
  let made: Awaited<ReturnType<typeof create>>;
  const make = async () => {
    made = await create();
    return made;
  };
  const { publishEcho, connect, counts } = trafficContract(make, { asked, servers });

  for (const action of ['delete', 'flush']) {
    it(`is not reported as none after "nft ${action} table", and is counted again`, async () => {
      await publishEcho();
      await systemTools.run('nft', [action, 'table', 'ip', 'shoal_requests']);
      await assert.rejects(counts(), /requests were not counted/);
      await connect().echo(httpResponse(500));
      assert.deepEqual(await counts(), [[1, 1, 1]]);
    });
  }

  it('is not counted on by the table of a former daemon', async () => {
    await publishEcho();
    await made.kernel.suspend();
    const next = await create();
    try {
      await next.plane.apply([route(await freePort(), [{ task: 'a', port: 9 }], {}, servers)]);
      const tables = await systemTools.run('nft', ['list', 'tables']);
      assert.match(tables, /^table ip shoal$/m);
      assert.doesNotMatch(tables, /shoal_requests/);
    } finally {
      await next.plane.close();
    }
  });

  it('is counted once, for its task and its port, also across the first reading of metrics', async () => {
    const { plane, kernel } = made;
    await publishEcho();
    const client = connect();
    await client.echo(httpResponse(500));
    await kernel.traffic.takePortCounts();
    await client.echo(httpResponse(200), httpResponse(503));
    const ofPort = [...(await kernel.traffic.takePortCounts())].filter(([key]) => key.startsWith('re'));
    assert.deepEqual(ofPort.map(([key, count]) => `${key.split(' ')[0]} ${count}`).sort(), [
      'requests 2',
      'responses_2xx 1',
      'responses_5xx 1',
    ]);
    assert.deepEqual(await counts(), [[3, 2, 1]]);
    await plane.close();
    assert.doesNotMatch(await systemTools.run('nft', ['list', 'tables']), /shoal/);
  });
});

describe('metrics of requests in the kernel', () => {
  const { connect, value, close } = requestMetricsContract(
    async (metrics) => {
      const { plane, kernel } = await create();
      const counters = new PortCounters(systemTools, metrics, kernel.traffic);
      metrics.onRead('port', () => counters.collect());
      return plane;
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
