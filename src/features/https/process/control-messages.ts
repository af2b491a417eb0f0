import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { HttpRole } from '../../../model/types.js';
import type { ProxyLimitations, ProxyTraffic } from '../proxy/configuration.js';
import type { ConfigurationChange } from './configuration-change.js';

// What the daemon and the entrance's process say to each other: one JSON text a line. After an upgrade the daemon controls a process of the former
// build until that has retired, so messages may only gain fields.

/** What cannot change during the life of a process. */
export interface EntranceIdentity {
  build: string;
  role: HttpRole;
  /** '' is all of the node's. */
  address: string;
  /** 0: none. */
  plainPort: number;
  securePort: number;
}

export type ControlRequest =
  /** `predecessor`: the id of the process whose listening sockets it takes. */
  | { kind: 'start'; identity: EntranceIdentity; change: ConfigurationChange; predecessor?: number | undefined }
  | { kind: 'configure'; change: ConfigurationChange }
  | { kind: 'status' }
  | { kind: 'traffic' }
  /** It accepts nothing more, and ends with its last connection or after `within_ms`. */
  | { kind: 'retire'; within_ms: number };

export interface ProcessStatus {
  /** Null before `start`. */
  identity: EntranceIdentity | null;
  isRetiring: boolean;
  /** The ports at which it could not listen, with the system's error codes. */
  failedPorts: { port: number; code: string }[];
  drainingTasks: readonly string[];
  /** Undefined before `start`. */
  limitations?: ProxyLimitations | undefined;
}

/** From the process, which may send any part at any time. */
export interface ControlReport {
  /** The number of the request that it answers. */
  answers?: number;
  error?: string;
  status?: ProcessStatus;
  traffic?: ProxyTraffic;
  log?: LogLines;
  webhookID?: string;
}

export interface LogLines {
  /** Where `access` goes, since a daemon that has just started does not know the settings yet. */
  destinations: { daemonLog: boolean; archive: boolean };
  access: string[];
  messages: string[];
  /** Lines that were left out. */
  dropped: number;
}

export const controlSocketOf = (directory: string, pid: number) => join(directory, `${pid}.control`);
export const handoverSocketOf = (directory: string, pid: number) => join(directory, `${pid}.handover`);

export function portsOfIdentity({ plainPort, securePort }: EntranceIdentity): number[] {
  return [plainPort, securePort].filter((port) => port !== 0);
}

export function writeControlLine(socket: Socket, message: object): void {
  if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
}

/** Destroys the socket when a line is longer than `characters_max` or no JSON, or when `receive` throws. */
export function readControlLines<T>(socket: Socket, characters_max: number, receive: (message: T) => void): void {
  let pending = '';
  socket.setEncoding('utf8');
  socket.on('data', (text: string) => {
    const lines = text.split('\n');
    lines[0] = pending + lines[0];
    pending = lines.pop()!;
    try {
      for (const line of lines) {
        if (line.length > characters_max) return void socket.destroy();
        receive(JSON.parse(line) as T);
      }
      if (pending.length > characters_max) socket.destroy();
    } catch {
      socket.destroy();
    }
  });
}
