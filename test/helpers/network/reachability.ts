// Connects to each `address:port` of its arguments again and again until SIGINT, and prints how often, and which of them ever answered.
// test/extended/firewalls.full.test.ts runs it where no connection may succeed, not even for a moment.
import { connect } from 'node:net';

const interval_ms = 25;
const timeout_ms = 1_000;

export interface Reachability {
  attempts: number;
  reached: string[];
}

const reached = new Set<string>();
let attempts = 0;

function attempt(target: string): void {
  const [host, port] = target.split(':');
  attempts += 1;
  const socket = connect({ host: host!, port: Number(port) });
  socket.on('connect', () => {
    reached.add(target);
    socket.destroy();
  });
  socket.on('error', () => {}); // refused or unreachable, as it should be
  setTimeout(() => socket.destroy(), timeout_ms);
}

const targets = process.argv.slice(2);
setInterval(() => targets.forEach(attempt), interval_ms);
process.on('SIGINT', () => {
  process.stdout.write(JSON.stringify({ attempts, reached: [...reached] } satisfies Reachability));
  process.exit();
});
