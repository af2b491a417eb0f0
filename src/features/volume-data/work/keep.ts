import type { VolumeWorkStatus } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { Transfer } from '../../../worker/volumes/volume-machine.js';
import { SpoiledFreeze, takeConsistentState } from './consistent-state.js';
import type { WorkContext } from './work-context.js';

/** A newer order ends the wait sooner. */
const wait_ms = 3_600_000;

/** Feeds a standby copy on another node until the order is withdrawn: a consistent state for each round that the leader orders. */
export async function keepCopy(context: WorkContext): Promise<void> {
  const { machine, order, work, signal, clock } = context;
  let [Round, heard_ms] = [work.Round, clock.monotonic()];
  const peer = { nodeID: work.PeerNodeID, address: order.PeerAddr, name: order.PeerName };
  const request = { workID: work.ID, copyID: work.CopyID, volumes: volumeNamesOf(work), peer, rate: work.Rate };
  const transfer = await machine.send(request, signal);
  try {
    for (let isFirst = true, SkippedRounds = 0; ; isFirst = false) {
      const outcome = await makeRound(context, transfer, heard_ms, isFirst);
      SkippedRounds = outcome.Err === '' ? 0 : SkippedRounds + 1;
      const RoundMilliseconds = Math.round(clock.monotonic() - heard_ms);
      context.report({ ...outcome, State: 'settled', Round, RoundMilliseconds, SkippedRounds });
      while (context.work.Round === Round && !signal.aborted) await context.untilChange(wait_ms);
      signal.throwIfAborted();
      [Round, heard_ms] = [context.work.Round, clock.monotonic()];
    }
  } finally {
    await transfer.close();
  }
}

/** Resolves with what is to be reported. Each report is an entry in Raft's log, so only the first fill shows its progress. */
async function makeRound(
  context: WorkContext,
  transfer: Transfer,
  heard_ms: number,
  showsProgress: boolean,
): Promise<Partial<VolumeWorkStatus>> {
  const status: Partial<VolumeWorkStatus> = {};
  const report = (fields: Partial<VolumeWorkStatus>) => {
    Object.assign(status, fields);
    if (showsProgress) context.report(fields);
  };
  const reporting = {
    ...context,
    report,
    get work() {
      return context.work;
    },
  };
  try {
    const { frozenAt_ms } = await takeConsistentState(reporting, transfer);
    return { ...status, Err: '', StateAfterMilliseconds: Math.floor(frozenAt_ms - heard_ms) };
  } catch (error) {
    if (error instanceof SpoiledFreeze) return { ...status, Err: error.message };
    throw error;
  }
}
