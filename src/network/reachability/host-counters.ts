import { readFileSync } from 'node:fs';

/** Counts of this machine's kernel that grow with traffic to other nodes. */
export interface HostCounters {
  /** Packets that it has routed: all of published ports in the kernel, and of overlay networks. */
  forwarded: number;
  /** TCP segments that its own programs had to send again: clients on the node, the user-space data plane, Raft and sessions. */
  retransmitted: number;
}

/** Undefined where the kernel does not tell. */
export function readHostCounters(): HostCounters | undefined {
  try {
    return parseHostCounters(readFileSync('/proc/net/snmp', 'latin1'));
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
