import { readFile } from 'node:fs/promises';
import { taskPortRanges } from '../../network/ingress/task-port-ranges.js';
import type { PortRange } from '../container/ports.js';

/** An engine must have some choice: other programs use ports of the same range. */
const rangeSize_min = 64;

/** The longest part of a range without any of these ports; undefined if it is too short. */
export function longestGap({ first, last }: PortRange, taken: readonly number[]): PortRange | undefined {
  let longest = { first, last: first - 1 };
  let from = first;
  for (const port of [...taken.filter((one) => one >= first && one <= last).sort((a, b) => a - b), last + 1]) {
    if (port - 1 - from > longest.last - longest.first) longest = { first: from, last: port - 1 };
    from = port + 1;
  }
  return longest.last - longest.first + 1 >= rangeSize_min ? longest : undefined;
}

/** Chooses ports downwards, away from those that engines choose, and in turn: other nodes may send to a port for a moment after its task has died. */
export class PortNumbers {
  private readonly next = new Map<PortRange, number>();

  /** Undefined if none is free. */
  take(isFree: (port: number) => boolean, count: number, isLocalOnly = false): number[] | undefined {
    const { public: usual, localOnly, low } = taskPortRanges;
    const ports: number[] = [];
    for (const range of isLocalOnly ? [localOnly, usual, low] : [usual, localOnly, low]) {
      const { first, last } = range;
      for (let tried = first; tried <= last && ports.length < count; tried++) {
        const port = this.next.get(range) ?? last;
        this.next.set(range, port === first ? last : port - 1);
        if (isFree(port)) ports.push(port);
      }
    }
    return ports.length === count ? ports.reverse() : undefined;
  }
}

/** The state in /proc/net of sockets that wait for clients: TCP_LISTEN, and for UDP one that is not connected. */
const waiting = { tcp: '0A', udp: '07' };

/** The ports at which programs of this machine wait for clients, as `<protocol>/<port>`. Never rejects: a kernel without IPv6 lacks two of the files. */
export async function listeningPorts(): Promise<string[]> {
  const lists = Object.entries(waiting).flatMap(([protocol, state]) =>
    [protocol, `${protocol}6`].map(async (file) => {
      const text = await readFile(`/proc/net/${file}`, 'utf8').catch(() => '');
      const sockets = text.matchAll(new RegExp(`^ *\\d+: \\w+:(\\w{4}) \\w+:\\w{4} ${state} `, 'gm'));
      return [...sockets].map(([, port]) => `${protocol}/${Number.parseInt(port!, 16)}`);
    }),
  );
  return (await Promise.all(lists)).flat();
}
