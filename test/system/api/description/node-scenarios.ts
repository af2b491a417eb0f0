import assert from 'node:assert/strict';
import * as grpc from '@grpc/grpc-js';
import { judgeMachine } from '../../../../src/features/doctor/judge-machine.js';
import { DoctorResults } from '../../../../src/features/doctor/results.js';
import { complete, messageType } from '../../../../src/model/encoding/codec.js';
import { serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import { valuesOf } from '../../../../src/model/generated/unions.js';
import { sha256Hex } from '../../../../src/model/sha256.js';
import { unaryHandler } from '../../../../src/security/grpc-calls.js';
import { localStatus } from '../../../../src/worker/local-status.js';
import type { Agent } from '../../../../src/worker/tasks/agent.js';
import type { ApiFixture } from '../../../helpers/api-fixture.js';
import { ExecCluster } from '../../../helpers/exec-cluster.js';
import { VolumeCluster } from '../../../helpers/reported-volumes.js';
import { archiveOf } from '../../../helpers/tar-archives.js';
import { startUsageCluster } from '../../../helpers/usage-cluster.js';
import type { Scenarios, Stage } from './scenario.js';

/** Plays the RPC services of all nodes. The manager's own decoder gives their responses the form that the API passes on. */
async function serveNodes({ defer }: Stage, { backend }: ApiFixture): Promise<grpc.Server> {
  const server = new grpc.Server();
  defer(() => server.forceShutdown());
  const port = await new Promise((resolve) =>
    server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (_error, bound) => resolve(bound)),
  );
  backend.endpointOf = () => ({ address: `127.0.0.1:${port}`, credentials: grpc.credentials.createInsecure() });
  return server;
}

const respondWith = (response: object) => unaryHandler(async () => response);
const upgradeTo = (Upgrade: string, more = {}) => ({
  headers: { Connection: 'Upgrade', Upgrade, ...more },
  status: 101,
});
const asProcess = upgradeTo('shoal-process', { 'Shoal-Process': btoa('{"Cmd":["true"]}') });

export const nodeScenarios: Scenarios = {
  async 'commands, files and ports of a task'(stage) {
    const cluster = await new ExecCluster().start();
    const call = stage.use(cluster.api);
    await cluster.addService('web', { task1: {} });
    (await serveNodes(stage, cluster.api)).addService(serviceDefinition('PortRelay'), {
      Start: respondWith({ ContainerID: 'relay' }),
    });
    cluster.state = { ...cluster.state, Mounts: [], HostConfig: {}, NetworkSettings: {} };
    cluster.engine.responseHeaders['X-Docker-Container-Path-Stat'] = btoa('{"mode":420,"size":5,"linkTarget":""}');
    await call('GET /shoal/tasks/web/stat?path=/dump');
    await call('GET /shoal/tasks/web/archive?path=/dump');
    await call('PUT /shoal/tasks/web/archive?path=/', await archiveOf({ name: 'dump', content: 'text' }));
    await call('GET /shoal/tasks/web/exec', undefined, asProcess);
    const handshake = { 'Sec-WebSocket-Version': '13', 'Sec-WebSocket-Key': btoa('k'.repeat(16)) };
    await call('GET /shoal/tasks/task1/shell', undefined, upgradeTo('websocket', handshake));
    await call('GET /shoal/tasks/web/port-forward?ports=80', undefined, upgradeTo('shoal-port-forward'));
  },

  async 'one-off commands'({ use }) {
    await use((await startUsageCluster()).api)('GET /shoal/services/web/run', undefined, asProcess);
  },

  async 'disks and installations of nodes'(stage) {
    const cluster = await new VolumeCluster().start();
    const call = stage.use(cluster);
    const nodes = await serveNodes(stage, cluster);
    nodes.addService(serviceDefinition('NodeDisk'), {
      Measure: respondWith(filled('DiskReport')),
      Prune: respondWith(filled('PruneReport')),
    });
    cluster.observeNode('node3', { Status: { State: 'down' } });
    for (const request of ['GET /shoal/system/df', 'POST /shoal/system/prune?dryRun=true'])
      assert.deepEqual(
        (await call(request)).map((result: object) => 'Error' in result),
        [false, false, true],
      );

    const installation = filled('NodeInstallation');
    const Receive: grpc.handleClientStreamingCall<unknown, object> = (stream, done) =>
      stream.resume().once('end', () => done(null, installation));
    nodes.addService(serviceDefinition('UpgradeTransfer'), {
      Describe: respondWith({}),
      Receive,
      Install: respondWith(installation),
    });
    const SHA256 = sha256Hex('data');
    await call('GET /shoal/upgrade/nodes/n2');
    await call(
      `POST /shoal/upgrade/nodes/n2/package?kind=tar&architecture=amd64&version=1.0.0&build=b&sha256=${SHA256}&size=4`,
      Buffer.from('data'),
    );
    await call('POST /shoal/upgrade/nodes/n2/install', { SHA256 });
  },

  async 'the diagnosis of a machine'({ use }) {
    const cluster = await new VolumeCluster().start();
    const results = new DoctorResults();
    judgeMachine(results, complete('MachineFacts', { Hostname: 'node1', EngineError: 'no socket' }));
    results.addFinding('node1', { Code: 'firewall-drops', Severity: 'note', Message: 'closed', Cause: '', Fix: '' });
    Object.assign(cluster.backend, { machine: { diagnose: async () => results.diagnosis } });
    await use(cluster)('POST /shoal/doctor');
  },

  async 'the status of a node without a manager'({ use }) {
    const cluster = await new VolumeCluster().start();
    const tasks = [complete('Task', { ID: 'task', ServiceName: 'web', Slot: 1, DesiredState: 'running' })];
    const agent = { tasks, engineError: () => 'no socket' } as unknown as Agent;
    const outage = { since: '2030-01-01T00:00:00Z', reason: 'timeout' };
    Object.assign(cluster.backend, {
      localStatus: () =>
        localStatus(agent, outage, ['10.0.0.1:2377'], [{ NodeID: 'n2', Addr: '10.0.0.2', State: 'unreachable' }]),
    });
    await use(cluster)('GET /shoal/status/node');
  },
};

/** A message in which every nested message is present, and every list of messages has an item. */
function filled(name: string): object {
  const { fieldsArray } = messageType(name);
  const nested = fieldsArray.filter(({ resolvedType, map }) => resolvedType && !map);
  const states = fieldsArray.filter(({ options }) => options?.['(values)']);
  return Object.fromEntries([
    ...nested.map((field) => [field.name, field.repeated ? [filled(field.type)] : filled(field.type)]),
    ...states.map((field) => [field.name, valuesOf[field.options!['(values)'] as keyof typeof valuesOf][0]]),
  ]);
}
