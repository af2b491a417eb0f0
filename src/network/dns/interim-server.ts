import { fork } from 'node:child_process';
import { connect } from 'node:net';
import { join } from 'node:path';
import { packageRoot } from '../../model/package-root.js';
import type { Network } from '../../model/types.js';
import type { NetworkTopology } from '../routes/network-table.js';
import type { LocalClient } from './local-clients.js';

/** What a daemon passes to the program that answers names while it restarts (interim-program.ts). */
export interface InterimRecords {
  topology: NetworkTopology;
  /** The networks that have a gateway on this node. */
  networks: readonly Network[];
  clients: readonly LocalClient[];
  port: number;
}

export interface InterimTask {
  records: InterimRecords;
  socket: string;
}

/** An abstract socket: there is one of the name in each network namespace. The program listens there, and ends once a connection is made. */
const defaultSocket = '\0shoal-interim-dns';

const startTimeout_ms = 10_000; // on a machine with far too little processor time

/** Starts the program, and resolves once it answers. Throws when it does not in time. */
export function startInterimServer(records: InterimRecords, socket = defaultSocket): Promise<void> {
  const task: InterimTask = { records, socket };
  const program = join(packageRoot(), 'dist', 'bundle', 'interim-dns.js');
  const child = fork(program, { detached: true, stdio: 'ignore', serialization: 'advanced', execArgv: [] });
  let timer: NodeJS.Timeout;
  return new Promise<void>((resolve, reject) => {
    timer = setTimeout(() => reject(new Error('it takes too long to start')), startTimeout_ms);
    child.once('message', () => resolve());
    child.once('error', () => reject(new Error('it could not be started')));
    child.once('exit', () => reject(new Error('it has ended')));
    child.send(task);
  }).finally(() => {
    clearTimeout(timer);
    child.removeAllListeners();
    if (child.connected) child.disconnect();
    child.unref();
  });
}

/** Ends the program of a former daemon, if it runs. Resolves once it knows. */
export function endInterimServer(socket = defaultSocket): Promise<void> {
  return new Promise((resolve) => {
    const connection = connect(socket);
    connection.on('error', () => {}); // 'close' follows
    connection.on('close', () => resolve());
    connection.resume();
  });
}
