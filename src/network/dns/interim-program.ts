import { createServer } from 'node:net';
import { createLogger } from 'winston';
import { systemClock as clock } from '../../model/async/clock.js';
import { restartWindow_ms } from '../../model/node/restart-window.js';
import { systemRandom as random } from '../../model/random.js';
import { DnsServer } from './dns-server.js';
import { Forwarder } from './forwarder.js';
import type { InterimRecords, InterimTask } from './interim-server.js';
import { systemNameservers } from './resolv-conf.js';

// A program of its own, which a daemon starts before it ends: it answers containers' DNS queries, with the records as they were then, until the next
// daemon does.

async function answer({ topology, networks, clients, port }: InterimRecords): Promise<void> {
  const forwarder = new Forwarder({ nameservers: systemNameservers, clock, random });
  const server = new DnsServer({ forwarder, clock, log: createLogger({ silent: true }), port, isInterim: true });
  for (const client of clients) server.clients.set(client);
  server.updateRecords(topology);
  await server.serve(networks);
}

process.once('message', async ({ records, socket }: InterimTask) => {
  await answer(records);
  const control = createServer((connection) => {
    connection.end();
    setTimeout(() => process.exit(), 0);
  });
  control.on('error', () => process.exit()); // another one runs
  control.listen(socket, () => process.send?.('ready'));
});
setTimeout(() => process.exit(), restartWindow_ms);
