import { fork } from 'node:child_process';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { fileURLToPath } from 'node:url';
import { credentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { openNodeUsage } from '../src/manager/usage/node-usage-client.js';
import { serviceDefinition } from '../src/model/encoding/rpc.js';
import type { NodeUsageReportInit, NodeUsageRequest } from '../src/model/types.js';
import { unaryHandler } from '../src/security/grpc-calls.js';
import { ApiFixture, smallSpec } from '../test/helpers/api-fixture.js';
import { collectGarbage } from '../test/helpers/collect-garbage.js';
import { ManualClock } from '../test/helpers/manual-clock.js';
import { localNodeID, type MemoryBackend } from '../test/helpers/memory-backend.js';
import { printTable } from './figures.js';

const nodeIDs = [localNodeID, 'node2', 'node3', 'node4', 'node5'];
const serviceIDs = Array.from({ length: 100 }, (_, at) => `service${at}`.padEnd(25, 'x'));
const replicas = 3;
const minutes = 25 * 60;

/** This process is the manager, with a clock that skips the time between polls. A child process responds for the nodes, by gRPC without TLS. */
export async function run([role]: string[]): Promise<void> {
  if (role === 'nodes') return serveNodes();
  const nodes = fork(fileURLToPath(new URL('main.js', import.meta.url)), ['usage-history', 'nodes']);
  const [port] = await once(nodes, 'message');
  const clock = new ManualClock();
  const api = await new ApiFixture({}, clock).start();
  const calls: Promise<unknown>[] = [];
  api.backend.usageClock = clock;
  api.backend.usage = () => {
    const { read, close } = openNodeUsage({ address: `127.0.0.1:${port}`, credentials: credentials.createInsecure() });
    const tracked: typeof read = (request) => {
      const call = read(request);
      calls.push(call);
      return call;
    };
    return { read: tracked, close };
  };
  try {
    addServices(api.backend.initCluster());
    const before_bytes = retainedBytes();
    const started = process.cpuUsage();
    let points = 0;
    for (let minute = 0; minute < minutes; minute++) {
      await clock.advanceUntil(() => calls.length > 0);
      await Promise.all(calls.splice(0));
      const { Series } = (await api.call('GET', '/shoal/services/app-99/usage')).body;
      points = Series.LatencySeconds.filter(Boolean).length;
    }
    const { user, system } = process.cpuUsage(started);
    printTable(
      [`${serviceIDs.length} services of ${replicas} tasks, ${nodeIDs.length} nodes`, ''],
      [
        ['points of a chart', String(points)],
        ['retained memory', `${((retainedBytes() - before_bytes) / 1e6).toFixed(1)} MB`],
        [
          'CPU, with a page that reloads every minute',
          `${((user + system) / 10 / clock.monotonic()).toFixed(3)} % of a core`,
        ],
      ],
    );
    console.log(`load ${loadavg()[0]?.toFixed(1)}`);
  } finally {
    await api.stop();
    nodes.kill();
  }
}

function retainedBytes(): number {
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

function addServices(backend: MemoryBackend): void {
  for (const ID of nodeIDs.slice(1)) backend.addNode({ ID }, ID);
  for (const [at, ServiceID] of serviceIDs.entries()) {
    const Spec = smallSpec(`app-${at}`, { Labels: { 'shoal.http.host': `app-${at}.test`, 'shoal.http.port': '80' } });
    backend.commit({ Operations: [{ Action: 'create', Service: { ID: ServiceID, Spec } }] });
    for (let Slot = 1; Slot <= replicas; Slot++) {
      const ID = `task-${at}-${Slot}`;
      const Status = { State: 'running' as const, ContainerStatus: { ContainerID: ID.padEnd(64, '0'), PID: 1 } };
      const NodeID = nodeIDs[(at + Slot) % nodeIDs.length]!;
      backend.addTask({ ID, ServiceID, Slot, NodeID, DesiredState: 'running', Status });
    }
  }
}

function serveNodes(): void {
  const Read = unaryHandler<NodeUsageRequest, NodeUsageReportInit>(async ({ Containers }) => {
    const Time = Math.round(performance.now() * 1000);
    const usage = { CPUSeconds: Time / 7, MemoryBytes: 1e8 + Time };
    const counts = { Requests: Time, TimedRequests: Time, LatencySeconds: Time / 70 };
    const Traffic = { Services: serviceIDs.map((ServiceID) => ({ ServiceID, ...counts })) };
    return { Time, ...usage, Traffic, Containers: Containers.map(({ ID }) => ({ ID, ...usage })) };
  });
  const server = new Server();
  server.addService({ Read: serviceDefinition('NodeUsage').Read! }, { Read });
  server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_error, port) => process.send!(port));
  process.on('disconnect', () => process.exit());
}
