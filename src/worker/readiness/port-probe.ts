import type { Container } from '../engine/container.js';

export interface ListeningSocket {
  /** IPv6 addresses are in brackets. */
  address: string;
  port: number;
}

/** The listening TCP sockets in a container's network namespace. */
export type SocketTable = readonly ListeningSocket[];

export type ProbedContainer = Pick<Container, 'id' | 'pid' | 'address'>;

/** How a node looks at the ports of its containers. */
export interface PortProbe {
  /** Does not connect. Throws why the sockets cannot be seen, which is also the case once the container has ended. */
  readSockets(container: ProbedContainer): Promise<SocketTable>;
  /** Opens a connection and closes it. Resolves with false if it is refused, and throws if there is no response. */
  accepts(container: ProbedContainer, port: number): Promise<boolean>;
  /** Resolves with the status of the response to a GET request. */
  requestStatus(container: ProbedContainer, port: number, path: string, timeout_ms: number): Promise<number>;
}

/** The kernel's table does not show whether a socket on [::] accepts IPv4 too. By default it does. */
export const acceptsClients = ({ address }: ListeningSocket): boolean =>
  address === '[::]' || !/^(127\.|\[)/.test(address);
