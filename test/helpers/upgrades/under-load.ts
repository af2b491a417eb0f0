import assert from 'node:assert/strict';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { eventually } from '../eventually.js';
import { raftLog } from './managers-agree.js';
import { startRequests } from './request-load.js';
import { WriteLoad } from './write-load.js';

export interface ClusterUnderLoad {
  lab: Lab;
  /** The managers at the moment; writes go to each in turn. */
  managers: () => readonly Host[];
  members: readonly Host[];
  /** Published by a service; requested on every member. */
  port: number;
}

/**
 * Makes the change while clients write and request. Fails when an acknowledged write is lost, or anything is refused. Prints the figures, and returns
 * how many elections there were.
 */
export async function underLoad(cluster: ClusterUnderLoad, change: () => Promise<void>): Promise<number> {
  const { lab, managers, members, port } = cluster;
  /** The files cannot be read at the moment at which the manager replaces its snapshot. */
  const term = async () => {
    let found = 0;
    await eventually(async () => {
      found = (await raftLog(lab, managers()[0]!)).term;
      return undefined;
    });
    return found;
  };
  const before = await term();
  const requests = startRequests(lab, members, port);
  const writes = new WriteLoad(managers);
  let written: Awaited<ReturnType<WriteLoad['stop']>>;
  let requested: Awaited<ReturnType<typeof requests.stop>>;
  try {
    await change();
  } finally {
    [written, requested] = await Promise.all([writes.stop(), requests.stop()]);
  }
  const elections = (await term()) - before;
  const { acknowledged, longestGap_ms } = written;
  console.log(
    `      ${acknowledged} writes, at most ${longestGap_ms} ms apart; ${requested.requests} requests, the slowest ${requested.slowest_ms} ms; ${elections} elections`,
  );
  assert.deepEqual([written.lost, written.refused, requested.errors], [[], {}, {}]);
  return elections;
}
