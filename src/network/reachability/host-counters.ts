import { openSync, readSync } from 'node:fs';

/** Counts of this machine's kernel that grow with traffic to other nodes. */
export interface HostCounters {
  /** Packets that it has routed: all of published ports in the kernel, and of overlay networks. */
  forwarded: number;
  /** TCP segments that its own programs had to send again: clients on the node, the user-space data plane, Raft and sessions. */
  retransmitted: number;
}

/** Stays open: opening it each time would triple the cost. Each read from its start has the current counts. */
let file: number | undefined;
const buffer = Buffer.alloc(8_192);

/** Undefined where the kernel does not tell. */
export function readHostCounters(): HostCounters | undefined {
  try {
    file ??= openSync('/proc/net/snmp', 'r');
    return parseHostCounters(buffer.toString('latin1', 0, readSync(file, buffer, 0, buffer.length, 0)));
  } catch {
    return undefined;
  }
}

/** Each protocol has a line of names, and then one of values. */
export function parseHostCounters(text: string): HostCounters | undefined {
  const lines = text.split('\n');
  const read = (protocol: string, name: string) => {
    const at = lines.findIndex((line) => line.startsWith(protocol));
    return Number(lines[at + 1]?.split(' ')[lines[at]?.split(' ').indexOf(name) ?? -1]);
  };
  const [forwarded, retransmitted] = [read('Ip:', 'ForwDatagrams'), read('Tcp:', 'RetransSegs')];
  return Number.isNaN(forwarded + retransmitted) ? undefined : { forwarded, retransmitted };
}
