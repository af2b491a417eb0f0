/** What a proxy under measurement serves. Every host is a service of its own, and all their tasks are one server. */
export interface Site {
  /** For the proxy's own files. */
  folder: string;
  address: string;
  plainPort: number;
  securePort: number;
  /** Each with the port of its server on 127.0.0.1. */
  hosts: { name: string; port: number; middleware?: Middleware }[];
  /** Of the server that accepts every request for forward authentication. */
  authPort: number;
  /** For `*.bench.test`, ECDSA P-256. */
  certificateFile: string;
  keyFile: string;
  archivesAccess?: boolean;
}

export type Middleware = 'compress' | 'auth';

export const proxyAddress = '127.0.0.1';
/** A forwarder listens on the same ports as its proxy. */
export const forwarderAddress = '127.0.0.2';
export const authURL = ({ authPort }: Site) => `http://127.0.0.1:${authPort}/verify`;
export const userHeader = 'Remote-User';
export const domain = 'bench.test';
export const smallHost = (at: number) => `host${at}.${domain}`;
export const largeHost = `large.${domain}`;
export const hostWith = (middleware: Middleware) => `${middleware}.${domain}`;
export const page_bytes = 16 * 1024;
export const smallAnswer_bytes = 1024;
export const largeAnswer_bytes = 1024 * 1024;
