// Runs in a container that shares a task's network namespace, and serves one forward on its standard input and output.
import { Socket } from 'node:net';
import { systemClock } from '../../../model/async/clock.js';
import { readSocketTable } from '../../../worker/readiness/socket-table.js';
import { RelayLink } from './relay-link.js';
import { serveRelay } from './relay-server.js';

const [taskName = '', ...ports] = process.argv.slice(2);
const output = new Socket({ fd: 1, readable: false }); // unlike process.stdout, it never blocks
const link = new RelayLink(process.stdin, output, systemClock);
link.on('close', () => setImmediate(() => process.exit())); // after its connections were reset
process.on('SIGTERM', () => link.destroy());
serveRelay(link, { taskName, ports: ports.map(Number), readSockets: () => readSocketTable('/proc/self') });
