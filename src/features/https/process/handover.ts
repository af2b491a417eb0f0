import type { Server, Socket } from 'node:net';
import { createServer } from 'node:net';

// Passes listening sockets from one process to another over a unix socket. Both then share one queue of connections, so none is refused or lost.
// Node offers this only between parent and child, so it is done with the handles that `child_process` is built on.

/** A listening socket, which `Server.listen` takes. */
export interface ListeningHandle {
  close(): void;
}

interface IpcPipe {
  onread: (bytes: ArrayBuffer | undefined) => void;
  pendingHandle?: ListeningHandle | null;
  open(fd: number): number;
  connect(request: object, path: string): number | undefined;
  readStart(): number;
  writeUtf8String(request: object, text: string, handle: unknown): number;
  close(): void;
}

function bindings() {
  const { binding } = process as unknown as { binding: (name: string) => unknown };
  const { Pipe, PipeConnectWrap, constants } = binding('pipe_wrap') as {
    Pipe: new (type: number) => IpcPipe;
    PipeConnectWrap: new () => object;
    constants: { IPC: number };
  };
  const { WriteWrap } = binding('stream_wrap') as { WriteWrap: new () => object };
  return {
    newPipe: () => new Pipe(constants.IPC),
    newConnect: (oncomplete: (status: number) => void) => Object.assign(new PipeConnectWrap(), { oncomplete }),
    newWrite: (oncomplete: () => void) => Object.assign(new WriteWrap(), { oncomplete }),
  };
}

const lastByte = '.';

const handleOf = (owner: Server | Socket) => (owner as unknown as { _handle: { fd: number } | null })._handle;

/** A server that gives the listening sockets to whoever connects, and keeps them too. */
export function createHandoverServer(listeners: () => readonly Server[]): Server {
  return createServer({ pauseOnConnect: true }, (connection) => {
    connection.on('error', () => {});
    const { newPipe, newWrite } = bindings();
    const pipe = newPipe();
    // They share one descriptor: both close at once, before its number can be used again.
    const close = () => {
      pipe.close();
      connection.destroy();
    };
    if (pipe.open(handleOf(connection)!.fd) !== 0) return close();
    const send = (text: string, handle?: unknown) =>
      pipe.writeUtf8String(
        newWrite(() => {}),
        text,
        handle,
      );
    for (const server of listeners()) send('h', handleOf(server));
    send(lastByte);
    // The other side closes first: after a hang-up libuv does not read the sockets that still wait.
    pipe.onread = close;
    pipe.readStart();
  });
}

/** The listening sockets of the process at `path`; none if it is gone. */
export function takeListeningHandles(path: string): Promise<ListeningHandle[]> {
  const { newPipe, newConnect } = bindings();
  const pipe = newPipe();
  const handles: ListeningHandle[] = [];
  return new Promise((resolve) => {
    const finish = () => {
      pipe.close();
      resolve(handles);
    };
    pipe.onread = (bytes) => {
      if (pipe.pendingHandle) handles.push(pipe.pendingHandle);
      pipe.pendingHandle = null;
      if (bytes === undefined || Buffer.from(bytes).includes(lastByte)) finish();
    };
    const connected = (status: number) => (status === 0 ? pipe.readStart() : finish());
    if (pipe.connect(newConnect(connected), path)) finish();
  });
}
