import { once } from 'node:events';
import { createServer } from 'node:net';
import { freePort } from '../net.js';
import { OrderingCluster } from './ordering-cluster.js';
import { installRecentPebble, Pebble } from './pebble.js';

/** Runs a pebble for the tests of a `describe`. Returns what makes a cluster that orders there, and ends with its test. */
export function usePebble(version: 'debian' | 'recent', settings: object = {}): () => OrderingCluster {
  let pebble: Pebble;
  let httpPort = 0;
  // Keeps the port for the proxies, which listen on other loopback addresses.
  const keeper = createServer();
  const clusters: OrderingCluster[] = [];
  before(async () => {
    httpPort = await freePort();
    await once(keeper.listen(httpPort, '127.0.0.1'), 'listening');
    pebble = new Pebble();
    await pebble.start({ program: version === 'recent' ? await installRecentPebble() : 'pebble', httpPort, settings });
  });
  afterEach(() => Promise.all(clusters.splice(0).map((cluster) => cluster.stop())));
  after(async () => {
    keeper.close();
    await pebble.stop();
  });
  return () => {
    clusters.push(new OrderingCluster(pebble, httpPort));
    return clusters.at(-1)!;
  };
}
