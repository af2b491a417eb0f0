import { tryReadFile } from '../../model/optional-file.js';

const shareOfPort = 0.8;

/** Limits how many connections or flows may be open at once. */
export class ConnectionLimit {
  private used = 0;

  constructor(public limit: number) {}

  /** So that clients of one port cannot use up the connections of the others. */
  get limitOfPort(): number {
    return Math.ceil(this.limit * shareOfPort);
  }

  get open(): number {
    return this.used;
  }

  /** Counts one more; false if the limit is reached. */
  acquire(): boolean {
    if (this.used >= this.limit) return false;
    this.used += 1;
    return true;
  }

  release(): void {
    this.used -= 1;
  }
}

/** How many connections (two file descriptors each) and UDP flows (one each) may be open. */
export interface ConnectionLimits {
  connections: number;
  flows: number;
}

/** Upper bounds: beyond them, memory (16 KB of buffers per connection) is the limit, not descriptors. */
const connectionsMax = 32768;
const flowsMax = 8192;

/**
 * Leaves a quarter of the descriptors to everything else in the process (Raft, sessions, the engine, listeners), and of the rest a
 * tenth to UDP.
 */
export function limitsFor(descriptors: number): ConnectionLimits {
  const share = Math.floor(descriptors * 0.75);
  return {
    connections: Math.max(1, Math.min(connectionsMax, Math.floor((share * 0.9) / 2))),
    flows: Math.max(1, Math.min(flowsMax, Math.floor(share * 0.1))),
  };
}

/**
 * The share of the descriptors up to which optional sockets are opened: listeners of ranges, and UDP sockets for single addresses. A range cannot
 * take all that the latter may have.
 */
const socketShares = { range: 0.6, address: 0.7 };

/** Divides the process's descriptors: what optional sockets take, connections and flows cannot have. */
export class DescriptorBudget {
  readonly connections = new ConnectionLimit(0);
  readonly flows = new ConnectionLimit(0);
  private sockets = 0;

  /** `fixed`: limits that do not depend on the descriptors. */
  constructor(
    readonly descriptors: number,
    private readonly fixed?: ConnectionLimits,
  ) {
    this.countSockets(0);
  }

  /** Counts one more; false if there are too many. */
  takeSocket(use: keyof typeof socketShares): boolean {
    if (this.sockets >= this.descriptors * socketShares[use]) return false;
    this.countSockets(1);
    return true;
  }

  releaseSocket(): void {
    this.countSockets(-1);
  }

  private countSockets(more: number): void {
    this.sockets += more;
    const limits = this.fixed ?? limitsFor(this.descriptors - this.sockets);
    this.connections.limit = limits.connections;
    this.flows.limit = limits.flows;
  }
}

/** How many descriptors this process may open. If that is unknown: 1024, the lowest usual limit. */
export function descriptorLimit(): number {
  const line = /^Max open files\s+(\d+|unlimited)/m.exec(tryReadFile('/proc/self/limits') ?? '');
  return line?.[1] === undefined ? 1024 : line[1] === 'unlimited' ? 2 ** 20 : Number(line[1]);
}
