import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CliError } from '../../base/errors.js';

/** A socket on this machine whose connections end at a Docker Engine on another one. */
export interface SSHTunnel {
  /** unix://…, in a folder that only this user can enter. */
  address: string;
  close(): Promise<void>;
}

/**
 * Reaches the engine of `ssh://[USER@]HOST[:PORT][/SOCKET]` as Docker's client does: by `docker system dial-stdio` on that machine, once for each
 * connection. What ssh has to say goes to standard error.
 */
export async function openSSHTunnel(url: string): Promise<SSHTunnel> {
  const command = dialCommand(url);
  const folder = await mkdtemp(join(tmpdir(), 'shoal-ssh-'));
  const socketPath = join(folder, 'docker.sock');
  const children = new Set<ChildProcess>();
  const server = createServer({ allowHalfOpen: true }, (connection) => {
    const child = spawn('ssh', command, { stdio: ['pipe', 'pipe', 'inherit'] });
    children.add(child);
    // The end of its output ends the connection, once all of it has been passed on.
    child.on('error', () => connection.destroy()).on('close', () => children.delete(child));
    child.stdin.on('error', () => {}); // it has ended
    connection.on('error', () => child.kill()).on('close', () => child.kill());
    connection.pipe(child.stdin);
    child.stdout.pipe(connection);
  });
  await new Promise<void>((resolve, reject) => server.on('error', reject).listen(socketPath, resolve));
  return {
    address: `unix://${socketPath}`,
    async close() {
      for (const child of children) child.kill();
      server.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** The arguments of `ssh`. Throws `CliError` for what is no such address, so that no part of it is taken for an option. */
export function dialCommand(url: string): string[] {
  const [, user, host = '', port, socket] =
    /^ssh:\/\/(?:([\w.][\w.@+-]*)@)?([\w.][\w.-]*|\[[0-9a-fA-F:.]+\])(?::(\d{1,5}))?(\/[\w./-]*)?$/.exec(url) ?? [];
  if (host === '') throw new CliError(`unable to parse docker host ${JSON.stringify(url)}: use ssh://USER@HOST`);
  return [
    ...['-o', 'ConnectTimeout=30', '-T'],
    ...(user === undefined ? [] : ['-l', user]),
    ...(port === undefined ? [] : ['-p', port]),
    ...['--', host.replace(/^\[|\]$/g, ''), 'docker'],
    ...(socket === undefined || socket === '/' ? [] : ['--host', `unix://${socket}`]),
    ...['system', 'dial-stdio'],
  ];
}
