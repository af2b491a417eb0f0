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

/** Firewalls between nodes are open from 32768 up; lower ports are used only when those are all taken. */
const ranges: readonly PortRange[] = [
  { first: 32_768, last: 65_535 },
  { first: 1_024, last: 32_767 },
];

/** Chooses ports downwards, away from those that engines choose, and in turn: other nodes may send to a port for a moment after its task has died. */
export class PortNumbers {
  private readonly next = ranges.map(({ last }) => last);

  /** Undefined if none is free. */
  take(isFree: (port: number) => boolean, count: number): number[] | undefined {
    const ports: number[] = [];
    for (const [at, { first, last }] of ranges.entries()) {
      for (let tried = first; tried <= last && ports.length < count; tried++) {
        const port = this.next[at]!;
        this.next[at] = port === first ? last : port - 1;
        if (isFree(port)) ports.push(port);
      }
    }
    return ports.length === count ? ports.reverse() : undefined;
  }
}
