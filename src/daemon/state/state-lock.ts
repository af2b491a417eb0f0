import { once } from 'node:events';
import { closeSync, openSync, unlinkSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { isListenedOn } from '../../api/http/listen.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { makeDirectory } from './make-directory.js';

export interface StateLock {
  release(): Promise<void>;
}

async function listen(path: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  server.unref().on('error', () => {}); // of a single accept
  await once(server.listen(path), 'listening');
  return server;
}

/**
 * Claims a state directory for this process: a socket that somebody listens on. It holds across network and process namespaces
 * (a lock file with a process id would not), and dies with the process. Makes the directory when there is none. Throws
 * `failed-precondition` when another daemon has it.
 */
export async function lockStateDirectory(directory: string): Promise<StateLock> {
  let folder: number;
  try {
    makeDirectory(directory, 0o700);
    folder = openSync(directory, 'r');
  } catch (error) {
    throw unusableDirectory(directory, error);
  }
  const path = `/proc/self/fd/${folder}/lock`; // a socket's path may have 107 bytes only; the directory's may be longer
  const open = async () => {
    try {
      return await listen(path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
      if (await isListenedOn(path)) {
        throw new ShoalError('failed-precondition', `state directory ${directory} is in use by another shoal daemon`);
      }
      unlinkSync(path); // left by a daemon that was killed
      return listen(path);
    }
  };
  try {
    const server = await open();
    return {
      async release() {
        await new Promise((resolve) => server.close(resolve));
        closeSync(folder);
      },
    };
  } catch (error) {
    closeSync(folder);
    throw unusableDirectory(directory, error);
  }
}

function unusableDirectory(directory: string, error: unknown): ShoalError {
  if (error instanceof ShoalError) return error;
  const isDenied = ['EACCES', 'EPERM', 'EROFS'].includes((error as NodeJS.ErrnoException).code ?? '');
  const then = isDenied ? '. Run the daemon as root, or choose another directory with --state-dir' : '';
  return new ShoalError('internal', `state directory ${directory}: cannot be used: ${messageOf(error)}${then}`, {
    cause: error,
  });
}
