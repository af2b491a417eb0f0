import type { IncomingHttpHeaders } from 'node:http';
import type { ProbeRequest } from '../../model/types.js';
import type { Container } from '../engine/container.js';

export interface SocketEnd {
  /** IPv6 addresses are in brackets. */
  address: string;
  port: number;
}

/** The listening TCP sockets in a container's network namespace. */
export type SocketTable = readonly SocketEnd[];

export type ProbedContainer = Pick<Container, 'id' | 'pid' | 'address'>;

export type CheckRequest = Pick<ProbeRequest, 'Protocol' | 'Host' | 'Path' | 'Headers'>;

export interface CheckResponse {
  status: number;
  headers: IncomingHttpHeaders;
}

/** How a node looks at the ports of its containers. */
export interface PortProbe {
  /** Does not connect. Throws why the sockets cannot be seen, which is also the case once the container has ended. */
  readSockets(container: ProbedContainer): Promise<SocketTable>;
  /** Opens a connection and closes it. Resolves with false if it is refused, and throws if there is no response. */
  accepts(container: ProbedContainer, port: number): Promise<boolean>;
  /** Sends a GET request, and follows no redirect. */
  request(container: ProbedContainer, port: number, request: CheckRequest, timeout_ms: number): Promise<CheckResponse>;
  /** Whether the container may have accepted a TCP connection from outside itself; undefined if that cannot be seen. */
  hasHadClients(container: ProbedContainer): boolean | undefined;
}

/** The kernel's table does not show whether a socket on [::] accepts IPv4 too. By default it does. */
export const acceptsClients = ({ address }: SocketEnd): boolean => address === '[::]' || !/^(127\.|\[)/.test(address);
