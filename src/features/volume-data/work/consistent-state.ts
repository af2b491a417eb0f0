import { messageOf, ShoalError } from '../../../model/errors.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { volumeDataLabels } from '../labels.js';
import type { Transfer } from '../machine/volume-machine.js';
import { Passes } from './passes.js';
import type { WorkContext } from './work-context.js';

export interface ConsistentState {
  /** By `clock.monotonic()`: the state has every write before it. */
  frozenAt_ms: number;
  /** 0 if no container ran. */
  pause_ms: number;
}

/** The volumes did not stand still for a whole pass. Nothing was committed, and the transfer can go on. */
export class SpoiledFreeze extends ShoalError {
  constructor(
    message: string,
    readonly isTooLong = false,
  ) {
    super('unavailable', message);
  }
}

/**
 * Gives the copy a state that the volumes had at one moment, as after a power cut: passes while their containers run, and one while those are paused,
 * for `work.MaxPauseMilliseconds` at most.
 */
export async function takeConsistentState(
  context: WorkContext,
  transfer: Transfer,
  names = volumeNamesOf(context.work),
): Promise<ConsistentState> {
  const { machine, clock, signal } = context;
  const passes = new Passes(context, transfer);
  const expected_ms = await passes.untilSettled();
  const isInUse = (await machine.users(names)).some(({ isRunning }) => isRunning);
  signal.throwIfAborted();
  const limit_ms = context.work.MaxPauseMilliseconds || volumeDataLabels.maxPause.read({});
  if (isInUse && context.work.Backup?.HasExceededPause && expected_ms >= limit_ms)
    throw new SpoiledFreeze(
      `the tasks were not paused again, because an earlier pause was too long${needOf(expected_ms)}`,
      true,
    );
  const frozenAt_ms = clock.monotonic();
  const freeze = await machine.freeze(names, limit_ms).catch((error) => {
    throw new SpoiledFreeze(messageOf(error));
  });
  let trouble: string | undefined;
  try {
    await passes.make({ isLast: true });
  } finally {
    trouble = await freeze.thaw().then(() => undefined, messageOf);
  }
  const took_ms = Math.ceil(clock.monotonic() - (freeze.pausedAt_ms ?? frozenAt_ms));
  const pause_ms = isInUse ? Math.min(took_ms, limit_ms) : 0;
  context.report({ PauseMilliseconds: pause_ms });
  if (trouble !== undefined) {
    const isTooLong = took_ms >= limit_ms;
    throw new SpoiledFreeze(trouble + (isTooLong ? needOf(took_ms) : ''), isTooLong);
  }
  signal.throwIfAborted();
  await transfer.commit();
  return { frozenAt_ms, pause_ms };
}

const needOf = (pass_ms: number) =>
  `; the pass took ${(pass_ms / 1000).toFixed(1)} s, which ${volumeDataLabels.maxPause} must allow`;
