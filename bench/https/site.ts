/** What a proxy under measurement serves. Every host is a service of its own, and all their tasks are one server. */
export interface Site {
  /** For the proxy's own files. */
  folder: string;
  plainPort: number;
  securePort: number;
  /** Each with the port of its server on 127.0.0.1. */
  hosts: { name: string; port: number }[];
  /** For `*.bench.test`, ECDSA P-256. */
  certificateFile: string;
  keyFile: string;
}

export const domain = 'bench.test';
export const smallHost = (at: number) => `host${at}.${domain}`;
export const largeHost = `large.${domain}`;
export const smallAnswer_bytes = 1024;
export const largeAnswer_bytes = 1024 * 1024;
