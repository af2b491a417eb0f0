import winston from 'winston';
import { raisePriority } from '../../src/daemon/process/priority.js';
import { systemClock } from '../../src/model/async/clock.js';
import { StallTolerantClock } from '../../src/model/async/stall-tolerant-clock.js';
import { serviceClient, serviceDefinition } from '../../src/model/encoding/rpc.js';
import { ShoalError } from '../../src/model/errors.js';
import { systemRandom } from '../../src/model/random.js';
import { ClusterListener } from '../../src/security/access/cluster-listener.js';
import { Credentials } from '../../src/security/credentials.js';
import { unaryHandler } from '../../src/security/grpc-calls.js';
import { joinCluster } from '../../src/security/join/join.js';
import { NodeWorker } from '../../src/worker/node-worker.js';
import { HollowEngine } from './hollow-engine.js';
import { createHollowImages } from './hollow-images.js';
import { HollowNetwork } from './hollow-network.js';

// A process of its own for bench/fleet/run.ts: `count` hollow nodes. Of a node everything is real (its certificate, its connection, its session,
// its cluster port, its agent with a controller a task) but for the engine, which is simulated and answers at once, and the data plane, which does nothing.

/** The process's one argument, as JSON. */
export interface HollowNodes {
  count: number;
  firstNumber: number;
  token: string;
  /** host:port of the managers, joined through in turn. */
  managers: readonly string[];
}

/** Joins under way at once: most of one is waiting for an entry of Raft. */
const joinsAtOnce = 8;

const log = winston.createLogger({ silent: true });

/** One for all nodes: stalls are of the process. */
const clock = new StallTolerantClock(systemClock);

const engines: HollowEngine[] = [];
const networks: HollowNetwork[] = [];

/** Tried again while the managers are busy with others, as an operator would. */
async function join(manager: string, token: string): ReturnType<typeof joinCluster> {
  for (;;) {
    try {
      return await joinCluster(manager, token, 'active');
    } catch (error) {
      if (!(error instanceof ShoalError) || error.code !== 'unavailable') throw error;
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  }
}

async function startNode({ firstNumber, token, managers }: HollowNodes, at: number, connected: () => void) {
  const number = firstNumber + at;
  const manager = managers[number % managers.length] as string;
  const { keyPair, identity } = await join(manager, token);
  const credentials = new Credentials(keyPair);
  const engine = new HollowEngine(number);
  engines.push(engine);
  const network = new HollowNetwork();
  networks.push(network);
  const address = `127.1.${(number >> 8) & 255}.${number & 255}`; // managers call it
  const listener = new ClusterListener({ credentials, clock, log });
  listener.setAuthorizer({ removalReason: () => undefined, demotionReason: () => undefined });
  const images = createHollowImages(number, { clock, log });
  listener.addService(
    { Offer: serviceDefinition('ImageSource').Offer! },
    { Offer: unaryHandler(({ Image }: { Image: string }) => images.offerOf(Image)) },
  );
  const port = await listener.listen(address, 0);
  new NodeWorker({
    node: {
      id: identity.nodeID,
      hostname: `hollow${number}`,
      address,
      clusterAddress: `${address}:${port}`,
      dataPathAddress: '',
    },
    labels: { zone: `z${number % 4}` },
    genericResources: [],
    managers: managers.map((Addr) => ({ NodeID: '', Addr })),
    connect: (to) => serviceClient('Dispatcher', to, credentials.credentials({ role: 'manager' })),
    engine,
    imageReporter: images.reporter,
    dataPlane: network.plane,
    kernel: network.kernel,
    encryption: { unsupportedReason: 'there is no kernel' },
    acceptsTunnelTraffic: false,
    tmpfsDirectory: undefined,
    tlsInfo: () => credentials.tlsInfo,
    onTLSChange: (call) => credentials.onSwap(call),
    events: {
      onRole: () => {},
      onTrust: () => {},
      onManagers: () => {},
      onConnected: connected,
      onRejected: (reason) => console.error(`hollow${number}: ${reason}`),
    },
    clock,
    random: systemRandom,
    log,
  });
}

raisePriority(log); // as every node's daemon does
const wanted = JSON.parse(process.argv[2] ?? '') as HollowNodes;
let next = 0;
const starter = async () => {
  while (next < wanted.count) {
    const at = next++;
    await new Promise<void>((resolve, reject) => {
      startNode(wanted, at, resolve).catch(reject);
    });
  }
};
await Promise.all(Array.from({ length: joinsAtOnce }, starter));
process.send?.('joined');
process.on('message', (question) => {
  if (question === 'entries') process.send?.(networks.map((one) => one.entries()));
  else process.send?.(engines.reduce((sum, { size }) => sum + size, 0));
});
process.on('disconnect', () => process.exit());
