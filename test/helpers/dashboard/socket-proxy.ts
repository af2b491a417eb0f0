import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** Lets a browser reach an API that listens at a unix socket. */
export class SocketProxy {
  private readonly server: Server;
  private readonly sockets = new Set<Socket>();

  /** `path`: the socket for connections from now on. */
  constructor(public path: string) {
    this.server = createServer((client) => {
      const upstream = connect(this.path);
      for (const [from, to] of [
        [client, upstream],
        [upstream, client],
      ] as const) {
        this.sockets.add(from);
        from
          .on('error', () => to.destroy())
          .once('close', () => {
            this.sockets.delete(from);
            to.destroy();
          });
        from.pipe(to);
      }
    });
  }

  /** Resolves with the dashboard's address. */
  async start(): Promise<string> {
    await new Promise<void>((resolve) => this.server.listen(0, '127.0.0.1', resolve));
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/shoal/ui/`;
  }

  /** Breaks all connections, as a manager that dies does. */
  disconnect(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.disconnect();
    await closed;
  }
}
