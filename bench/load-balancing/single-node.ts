// One node in a network namespace of its own, with a server and a client: for benches of the kernel's rules that need no engine.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import type { Route } from '../../src/model/types.js';
import { inNetworkNamespace } from '../network-namespace.js';
import { requestsPerSecond } from './haproxy.js';

/** The node's address, and that of its task. */
export const [asked, served] = ['10.77.0.1', '10.77.0.2'];
const serve =
  "require('node:http').createServer((_, answer) => answer.end('small')).listen(80, process.argv[1], () => console.log('up'))";
/** Without TIME_WAIT, which would use up the client's ports within seconds. */
const setUp = `echo 0 >/proc/sys/net/ipv4/tcp_max_tw_buckets; ip addr add ${asked}/32 dev lo; ip addr add ${served}/32 dev lo`;

/** Starts this bench again in a new network namespace with both addresses, and measures there. */
export const inOwnNamespace = (measure: () => Promise<void>) => inNetworkNamespace(measure, setUp);

/** An HTTP server at port 80 of `served`, in a process of its own. */
export async function startServer(): Promise<ChildProcess> {
  const server = spawn(process.execPath, ['-e', serve, served], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(server.stdout, 'data');
  return server;
}

/** A published port of the node `n1`, with tasks at these addresses. */
export function route(port: number, hosts: readonly string[]): Route {
  return {
    ID: `tcp/${port}`,
    ServiceID: 'bench',
    ServiceName: 'bench',
    Protocol: 'tcp',
    PublishedPort: port,
    TargetPort: 80,
    Endpoints: hosts.map((ContainerAddress) => ({
      TaskID: ContainerAddress,
      NodeID: 'n1',
      Host: asked,
      Port: port,
      ContainerAddress,
      LocalOnly: false,
    })),
    UsesSourceNat: false,
    HostIPs: [],
    TakesBusyPort: false,
    Sticky: false,
    KeepsHttpUntouched: false,
  };
}

/** Requests a second of 16 clients, for three seconds. Throws when one failed. */
export async function requestRate(
  address: string,
  port: number,
  on: 'new connections' | 'kept connections',
): Promise<number> {
  const header = on === 'new connections' ? ['-H', 'Connection: close'] : [];
  const { stdout } = await promisify(execFile)('wrk', ['-t1', '-c16', '-d3', ...header, `http://${address}:${port}/`]);
  return requestsPerSecond(stdout, address);
}
