import http from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { withRawUpgrades } from '../../../src/model/network/raw-upgrades.js';

/** An engine that sends data on every kind of connection until it is closed. Its connections can be closed abruptly. */
export class StreamingEngine {
  readonly sockets = new Set<Duplex>();
  private readonly server = http.createServer((request, response) => this.answer(request, response));

  constructor(readonly path: string) {
    this.server.on('connection', (socket) => {
      this.sockets.add(socket);
      socket.on('error', () => {}).once('close', () => this.sockets.delete(socket));
    });
    withRawUpgrades(this.server).on('upgrade', (_request, socket: Socket, head: Buffer) => this.hijack(socket, head));
  }

  async start(): Promise<this> {
    await new Promise<void>((resolve) => this.server.listen(this.path, resolve));
    return this;
  }

  /** As if the engine was killed. */
  closeConnections(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  async stop(): Promise<void> {
    this.closeConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private answer(request: http.IncomingMessage, response: http.ServerResponse): void {
    response.on('error', () => {});
    response.setHeader('Api-Version', '1.41');
    if (/\/(logs|events|stats)\b/.test(request.url ?? '')) {
      streamLogLines(response);
      return;
    }
    response.setHeader('Content-Type', 'application/json');
    request.resume().once('end', () => response.end('{"from":"engine","Labels":{}}'));
  }

  private hijack(socket: Socket, head: Buffer): void {
    socket.write('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n');
    socket.write(head);
    socket.once('end', () => socket.end());
    socket.resume();
    streamLogLines(socket);
  }
}

/** Writes lines in Docker's log framing until the stream is closed. */
function streamLogLines(to: NodeJS.WritableStream & { destroyed: boolean; writableEnded: boolean }): void {
  const line = Buffer.from(`${new Date().toISOString().replace('Z', '000000Z')} a line\n`);
  const frame = Buffer.concat([Buffer.from([1, 0, 0, 0, 0, 0, 0, line.length]), line]);
  const more = () => {
    if (to.destroyed || to.writableEnded) return;
    if (to.write(frame)) setImmediate(more);
    else to.once('drain', more);
  };
  more();
}
