import assert from 'node:assert/strict';
import * as grpc from '@grpc/grpc-js';
import {
  ManagerPeers,
  type ManagerPeersOptions,
} from '../../../../../src/manager/dispatcher/draining/manager-peers.js';
import { ClusterClock } from '../../../../../src/manager/runtime/cluster-clock.js';
import { serviceClient, serviceDefinition } from '../../../../../src/model/encoding/rpc.js';
import { seededRandom } from '../../../../../src/model/random.js';
import { eventually } from '../../../../helpers/eventually.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';
import { silentLog } from '../../../../helpers/worker/worker-node.js';

describe('drain reports between managers', () => {
  const clock = new ManualClock();
  const servers: grpc.Server[] = [];
  const all: ManagerPeers[] = [];

  afterEach(() => {
    for (const peers of all.splice(0)) peers.close();
    for (const server of servers.splice(0)) server.forceShutdown();
  });

  function peersOf(self: string, address: () => string, more: Partial<ManagerPeersOptions> = {}): ManagerPeers {
    const peers = new ManagerPeers({
      heartbeatPeriod: { needed_ms: 0, recordPeer: () => {} },
      self,
      connect: () => serviceClient('ManagerPeers', address(), grpc.credentials.createInsecure()),
      identityOf: () => ({ nodeID: 'teller', role: 'manager', clusterID: 'cluster', validAtIndex: 0 }),
      clock,
      random: seededRandom(1),
      log: silentLog,
      onProgress: () => {},
      silenceAsLeader_ms: () => undefined,
      onLeaderReport: () => {},
      onTime: () => {},
      onLost: () => {},
      ...more,
    });
    all.push(peers);
    return peers;
  }

  it('are sent again to a manager that closed the stream', async () => {
    let heard = 0;
    const onProgress: ManagerPeersOptions['onProgress'] = (_nodeID, { revision }) => {
      heard = revision;
    };
    const { teller, hearer } = await pair({ onProgress });
    teller.broadcast({ revision: 1, tasksWithConnections: new Set(), newestSession: 0 });
    await eventually(() => heard === 1, 'the first word');

    hearer.expire(0);
    teller.broadcast({ revision: 2, tasksWithConnections: new Set(), newestSession: 0 });
    await eventually(() => {
      void clock.advance(1_000);
      return heard === 2;
    }, 'word on a new stream');
  });

  it('go over a new stream to a manager that has become silent itself', async () => {
    const heard: number[] = [];
    const connections: number[] = [];
    const [one, two] = await Promise.all(
      ['one', 'two'].map(async (self) => {
        const peers: { address: string; manager: ManagerPeers } = { address: '', manager: undefined as never };
        peers.manager = peersOf(self, () => '', {
          identityOf: () => ({
            nodeID: self === 'one' ? 'two' : 'one',
            role: 'manager',
            clusterID: '',
            validAtIndex: 0,
          }),
          connect: ({ address }) => {
            connections.push(Number(address.split(':')[1]));
            return serviceClient('ManagerPeers', address, grpc.credentials.createInsecure());
          },
          onProgress: (_nodeID, { revision }) => heard.push(revision),
        });
        peers.address = await serve(peers.manager);
        return peers;
      }),
    );
    one!.manager.setManagers([{ nodeID: 'two', address: two!.address }]);
    two!.manager.setManagers([{ nodeID: 'one', address: one!.address }]);
    one!.manager.broadcast({ revision: 1, tasksWithConnections: new Set(), newestSession: 0 });
    two!.manager.broadcast({ revision: 2, tasksWithConnections: new Set(), newestSession: 0 });
    await eventually(() => heard.length === 2, 'both reports');
    one!.manager.expire(0);
    await eventually(() => {
      void clock.advance(1_000);
      return connections.length === 4;
    }, 'new streams of both');
  });

  it('carry the time of the leader, which the others use', async () => {
    let leads = false;
    let heard = 0;
    let said = 0;
    const hearers = new ManualClock(clock.now() + 600_000);
    const time = new ClusterClock(hearers);
    const onProgress: ManagerPeersOptions['onProgress'] = (_nodeID, { revision }) => {
      heard = revision;
    };
    const { teller } = await pair(
      { onProgress, onTime: (time_ms) => time.synchronise(time_ms, 0) },
      { silenceAsLeader_ms: () => (leads ? new Map() : undefined) },
    );
    const tell = async () => {
      teller.broadcast({ revision: ++said, tasksWithConnections: new Set(), newestSession: 0 });
      await eventually(() => heard === said, 'word');
    };
    await tell();
    assert.equal(time.now(), hearers.now(), 'who leads nobody says what time it is');
    leads = true;
    await tell();
    assert.equal(time.now(), clock.now());
    leads = false;
    await tell();
    await hearers.advance(5_000);
    assert.equal(time.now(), clock.now() + 5_000, 'it goes on by its own clock from there');
    time.synchronise(time.now() - 900, 0);
    assert.equal(time.now(), clock.now() + 5_000, 'what a message was on its way does not move it');
  });

  /** Resolves with the address. */
  async function serve(peers: ManagerPeers): Promise<string> {
    const server = new grpc.Server();
    servers.push(server);
    server.addService(serviceDefinition('ManagerPeers'), peers.handlers());
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (error, bound) =>
        error ? reject(error) : resolve(bound),
      );
    });
    return `127.0.0.1:${port}`;
  }

  /** Two managers, of which one tells the other. */
  async function pair(hearing: Partial<ManagerPeersOptions>, telling: Partial<ManagerPeersOptions> = {}) {
    const hearer = peersOf('hearer', () => '', hearing);
    const address = await serve(hearer);
    const teller = peersOf('teller', () => address, telling);
    teller.setManagers([{ nodeID: 'hearer', address }]);
    return { teller, hearer };
  }
});
